/**
 * The machine whose commands are batches: how a batch is applied, and the image of a state with its sessions.
 *
 * @internal
 */
import { PageLost } from "../../../../core/Pages.js"
import { type Codec, combine, Reader, type Writer } from "../../../../network/Codec.js"
import { isValidationError } from "../../../../network/codec/tree/Schemas.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { Kept, Session, Sessions } from "../../../../protocols/replication/Sessions.js"
import type { Image, StateMachine } from "../../../../protocols/replication/Types.js"
import { StorageCorrupt, StorageFailed } from "../../../../storage/StorageError.js"
import type { Machine } from "../../ReplicatedStateMachine.js"
import {
  type Batch,
  executable,
  Invalid,
  Results,
  resultsCodec,
  Thrown,
  Unconstructible,
  type Versioned
} from "./batch.js"
import { caught } from "./caught.js"
import { type Control, controlOf, skipsFrom } from "./controlEntries.js"
import { fencesCodec, passing, refusalOf } from "./fences.js"
import type { Untyped } from "./machine.js"
import { mustFail, noteInvalidValue } from "./outcomes/verdicts.js"
import { costOf, type PagedImages, type ReadUnder } from "./snapshot/pagedImages.js"
import type { StateSize } from "./snapshot/StateSize.js"
import { storedState } from "./snapshot/storedState.js"
import { allOf } from "./snapshot/writer.js"
import { migrated } from "./upgrade/migration.js"
import { type SchemaHistory, schemaHistoryCodec } from "./upgrade/schemaHistory.js"
import { imagesOfStages } from "./upgrade/stagedCodecs.js"
import { machineAt } from "./upgrade/stages.js"
import { applierOf, Refused, Undecided, Unstorable } from "./values/check.js"

/**
 * The answer to a mark. The first reader can take the state at its position. Afterwards it keeps no state in memory.
 */
export class Marked<S> extends Results<never> {
  constructor(private state: Versioned<S> | undefined) {
    super(0, 0, [])
  }

  take(): Versioned<S> | undefined {
    const { state } = this
    this.state = undefined
    return state
  }
}

interface Applied<S, R> {
  readonly state: S
  readonly executed: number
  readonly results: ReadonlyArray<R | Thrown>
}

/** Applies the commands together, if the machine can, does not throw and answers every command. */
const together = <S, C, R>(
  { applyAll, name }: Pick<Machine<S, C, R>, "applyAll" | "name">,
  { revision, state: before, version }: Versioned<S>,
  commands: ReadonlyArray<C>,
  series: object
): Applied<S, R> | undefined => {
  if (applyAll === undefined) return undefined
  try {
    const [state, results] = applyAll(before, commands, version, revision + 1, series)
    if (commands.some((_, i) => mustFail(i))) return undefined
    return results.length === commands.length ? { state, executed: results.length, results } : undefined
  } catch (error) {
    if (error instanceof PageLost) throw incomplete(name, error)
    caught.report(error, "`applyAll` of a machine")
    return undefined // applying them individually shows which command throws
  }
}

const incomplete = (machine: string, { message }: PageLost): NodeHalted =>
  new NodeHalted({ detail: `the state of the machine ${JSON.stringify(machine)} is incomplete: ${message}` })

/**
 * Applies the commands individually. An error of `apply` becomes the result of its command. A lost part of the state
 * stops the node instead, because the other replicas have this part and continue with it.
 */
const oneByOne = <S, C, R>(
  { apply, name }: Pick<Machine<S, C, R>, "apply" | "name">,
  { revision, state: before, version }: Versioned<S>,
  commands: ReadonlyArray<C>
): Applied<S, R> => {
  let state = before
  let executed = 0
  const results = commands.map((command, i): R | Thrown => {
    try {
      const [next, result] = apply(state, command, version, revision + executed + 1)
      if (mustFail(i)) return new Thrown("a filter of another release has refused the command")
      state = next
      executed++
      return result
    } catch (error) {
      if (error instanceof PageLost) throw incomplete(name, error)
      if (error instanceof StorageFailed || error instanceof StorageCorrupt) throw error // a state on disk
      if (error instanceof Undecided) throw error
      caught.report(error, "`apply` of a machine")
      const isOfFilter = isValidationError(error) || error instanceof Refused
      if (!isOfFilter) return new (error instanceof Unstorable ? Invalid : Thrown)(textOf(error))
      noteInvalidValue()
      return new Unconstructible(textOf(error))
    }
  })
  return { state, executed, results }
}

/** `apply` may throw any value, also one without a text. */
const textOf = (error: unknown): string => {
  try {
    return String(error)
  } catch {
    return Object.prototype.toString.call(error)
  }
}

/** Throws if the code does not know the version, because it would produce another state than the other replicas. */
export const known = ({ name, version: highest = 1 }: Pick<Untyped, "name" | "version">, version: number): number => {
  if (version <= highest) return version
  throw new NodeHalted({
    blames: "release",
    detail: `version ${version} of the machine ${JSON.stringify(name)} is in force, and this node knows version ` +
      `${highest}; start it with a release that has version ${version}`
  })
}

/** A state on disk changes in place, so its digest is taken at once. */
const markOf = <S, C, R>({ disk }: Machine<S, C, R>, before: Versioned<S>, index: number): Marked<S> => {
  if (disk === undefined) return new Marked(before)
  const state = disk.marked(before.state, index)
  return new Marked(state === undefined ? undefined : { ...before, state })
}

/** The result of a skip that takes effect has the next revision. */
const skipped = <S, C, R>(
  { backup }: Machine<S, C, R>,
  before: Versioned<S>,
  skip: Extract<Control, { readonly _tag: "Skip" }>
) => {
  if (!skipsFrom(skip, before.revision)) return { state: before, result: new Results<never>(0, 0, []) }
  const { to } = skip
  const state = backup?._tag === "Locks" ? backup.skipTo(before.state, to) : before.state
  return { state: { ...before, state, revision: to }, result: new Results<never>(to + 1, 0, []) }
}

const control = <S, C, R>(machine: Machine<S, C, R>, before: Versioned<S>, entry: Control, index: number) =>
  entry._tag === "Mark"
    ? { state: before, result: markOf(machine, before, index) }
    : entry._tag === "Skip"
    ? skipped(machine, before, entry)
    : {
      state: entry._tag !== "Version"
        ? before
        : migrated(machine, before, { ...entry, version: known(machine, entry.version) }, index),
      result: new Results<never>(0, 0, [])
    }

/** The first bytes of an image whose version is not the first one. No revision is written as two in two bytes. */
const versionHead = [130, 0] as const

/** The same for an image with fences, which come before the version. */
const fencesHead = [131, 0] as const

const skipsHead = (reader: Reader, head: ReadonlyArray<number>): boolean => {
  const isThere = head.every((byte, i) => reader.bytes[reader.offset + i] === byte)
  if (isThere) reader.raw(head.length)
  return isThere
}

/** Lets `apply` execute only the batches whose holders the fences admit. */
export const fenced =
  <S, C, R>(
    apply: StateMachine<Versioned<S>, Batch<C>, Results<R>>["apply"]
  ): typeof apply =>
  (before, batch, ...others) => {
    const { holders, size } = batch
    if (holders === undefined && before.fences === undefined) return apply(before, batch, ...others)
    const { fences, refused } = passing(before.fences, holders ?? [])
    if (holders !== undefined && size === 0) return { state: { ...before, fences }, result: new Results(0, 0, []) }
    if (refused !== undefined) {
      const results = Array.from({ length: size }, () => new Thrown(refusalOf(refused)))
      return { state: { ...before, fences }, result: new Results<R>(before.revision + 1, 0, results) }
    }
    const applied = apply(before, batch, ...others)
    return { ...applied, state: { ...applied.state, fences } }
  }

export const headCodec = (machine: Pick<Untyped, "name" | "version">): Codec<Omit<Versioned<unknown>, "state">> => ({
  encode: ({ fences, isAssumed, revision, version }, writer) => {
    if (fences !== undefined) {
      for (const byte of fencesHead) writer.u8(byte)
      fencesCodec.encode(fences, writer)
    }
    if (version > 1) {
      for (const byte of versionHead) writer.u8(byte)
      if (isAssumed === true) writer.u8(0) // no version is zero
      writer.varint(version)
    }
    writer.varint(revision)
  },
  decode: (reader) => {
    const fences = skipsHead(reader, fencesHead) ? fencesCodec.decode(reader) : undefined
    const hasVersion = skipsHead(reader, versionHead)
    const isAssumed = hasVersion && reader.bytes[reader.offset] === 0
    if (isAssumed) reader.u8()
    const version = hasVersion ? known(machine, reader.varint()) : 1
    return { revision: reader.varint(), version, ...(isAssumed && { isAssumed }), ...(fences && { fences }) }
  }
})

const sessionsCodec = <R>(result: Codec<Results<R>>): Codec<Sessions<Results<R>>> => {
  function* steps(sessions: Sessions<Results<R>>, writer: Writer): Generator<void> {
    writer.varint(sessions.length)
    for (const session of sessions) {
      writer.varint(session.id)
      writer.varint(session.lowest)
      writer.varint(session.used)
      writer.varint(session.results.length)
      for (const kept of session.results) {
        writer.varint(kept.sequence)
        writer.varint(kept.index)
        result.encode(kept.result, writer)
      }
      yield
    }
  }
  return {
    steps,
    encode: (sessions, writer) => {
      for (const _ of steps(sessions, writer)) continue
    },
    decode: (reader) => {
      const sessions = new Array<Session<Results<R>>>()
      for (let count = reader.count(); count > 0; count--) {
        const id = reader.varint()
        const lowest = reader.varint()
        const used = reader.varint()
        const results = new Array<Kept<Results<R>>>()
        for (let left = reader.count(); left > 0; left--) {
          results.push({ sequence: reader.varint(), index: reader.varint(), result: result.decode(reader) })
        }
        sessions.push({ id, lowest, used, results })
      }
      return sessions
    }
  }
}

/**
 * The codec of images: a state with its sessions. It writes the state in steps or into pages, if the codec of the state
 * can. The `schemaHistory` follows, if there is one.
 */
export const imageCodec = <S, C, R>(machine: Machine<S, C, R>, schemaHistory?: SchemaHistory) =>
  machine.migration === undefined
    ? imageOfStage(machine, schemaHistory)
    : imagesOfStages(machine, headCodec(machine), (stage) => imageOfStage(stage, schemaHistory))

const imageOfStage = <S, C, R>(machine: Machine<S, C, R>, schemaHistory: SchemaHistory | undefined) =>
  combine<
    Image<Versioned<S>, Results<R>>,
    readonly [Omit<Versioned<S>, "state">, S, Sessions<Results<R>>, SchemaHistory | undefined]
  >(
    [
      headCodec(machine),
      storedState(machine),
      sessionsCodec(resultsCodec(machine.result)),
      schemaHistoryCodec(schemaHistory)
    ],
    ({ sessions, state }) => [state, state.state, sessions, schemaHistory],
    (head, state, sessions) => ({ state: { state, ...head }, sessions })
  )

/** Images that may be in pages: the location of the pages, and how to read them under the Schemas that wrote them. */
export interface Paging<S, R> {
  readonly images: PagedImages
  readonly readUnder: ReadUnder<Image<Versioned<S>, Results<R>>>
}

/**
 * The machine whose commands are batches. `size` follows the single state of a replica. Its images contain the
 * `schemaHistory`.
 */
export const batched = <S, C, R>(
  machine: Machine<S, C, R>,
  size?: StateSize,
  schemaHistory?: SchemaHistory,
  paging?: Paging<S, R>
): StateMachine<Versioned<S>, Batch<C>, Results<R>> => {
  const codec = imageCodec(machine, schemaHistory)
  const applierAt = applierOf(machine)
  let series = {}
  let marked: object | undefined
  /** It remains decoded, because watchers read it next. */
  let latest: Batch<C> | undefined
  const applied = (batch: Batch<C>): void => {
    if (latest !== batch) latest?.forget()
    latest = batch
  }
  return {
    initial: { state: machineAt(machine, 1).initial, revision: 0, version: 1 },
    series: () => series,
    keep: () => {
      series = {}
    },
    apply: (before, batch, index = 0, given = {}, sequence = 0) => {
      if (batch.size === 0) {
        marked = given // a mark keeps the state before the next command
        series = {}
        return control(machine, before, controlOf(batch.bytes), index)
      }
      const commands = executable(machine.name, `the command at log index ${index}`, () => batch.commands)
      if (machine.disk !== undefined) {
        const result = machine.disk.execute(before.state, index, commands.length, resultsCodec(machine.result), () => {
          const { executed, results } = oneByOne(machine, before, commands)
          return new Results(before.revision + 1, executed, results)
        })
        applied(batch)
        return { state: { ...before, revision: before.revision + result.executed }, result }
      }
      size?.applied(machine, before.state, commands, batch.bytes.length)
      const rules = applierAt(sequence, batch.foreign, before.version)
      const { executed, results, state } = together(rules, before, commands, given === marked ? series : given) ??
        oneByOne(rules, before, commands)
      applied(batch)
      return {
        state: { state, revision: before.revision + executed, version: before.version },
        result: new Results(before.revision + 1, executed, results)
      }
    },
    encode: (image) => {
      const bytes = allOf((writer) => codec.steps(image, writer))
      size?.begin(bytes.length)
      return bytes
    },
    decode: (bytes) => {
      const paged = paging?.images.read(bytes, paging.readUnder)
      size?.begin(paged?.size ?? bytes.length)
      return paged?.image ?? codec.decode(new Reader(bytes))
    },
    costOf,
    copiedBytes: () => machine.disk?.copiedBytes() ?? 0
  }
}
