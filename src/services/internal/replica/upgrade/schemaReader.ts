/**
 * Reads values of a machine that nodes with other Schemas wrote: in the journal of this node, which contains its
 * Schemas (`../origin.ts`), in the messages of other nodes, which declare their Schemas when they connect, and in batches
 * that contain their own Schemas.
 *
 * Commands remain as they were written, and are read when they are applied. A command is read whole or refused: a
 * replica that skipped a part which the others execute would get another state. A state loses the parts that a later
 * Schema has removed.
 *
 * @internal
 */
import * as Either from "effect/Either"
import * as Sides from "../../../../edition/Sides.js"
import { type Codec, CodecError, Reader } from "../../../../network/Codec.js"
import { shortened } from "../../../../network/internal/channels/declarations.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { Image, StateMachine } from "../../../../protocols/replication/Types.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import {
  type Batch,
  batchCodec,
  commandsOf,
  executable,
  type Foreign,
  type Results,
  resultsCodec,
  type Versioned
} from "../batch.js"
import { batched, headCodec, imageCodec } from "../batchMachine.js"
import { schemasIn } from "../divergence/messages.js"
import { advising, lastForeign, type Logged, withReadableLog } from "../recovery.js"
import { type Decode, isReference, type PagedImages, type ReadUnder, type Reference } from "../snapshot/pagedImages.js"
import type { StateSize } from "../snapshot/StateSize.js"
import { type Descriptions, isSameSchemas, type Name, parse, type Part, partOf, textOf } from "./descriptions.js"
import { beginning, belowMinimum } from "./firstVersion.js"
import { InitialState } from "./InitialState.js"
import type { Layout, Loss } from "./layout.js"
import {
  describe,
  fillerOf,
  isConverted,
  isForeign,
  isSameDescription,
  isSameLayout,
  isSameMeaning,
  lacking,
  lossOf,
  readerOf,
  resultReaderOf,
  unsafety
} from "./otherSchema.js"
import type { Unsaved } from "./PromptSnapshot.js"
import { merged } from "./schemaHistory.js"
import { applyOfStages, commandReaderOf, versionCodec } from "./stagedCodecs.js"
import { machineAt, minVersionOf, stagesOf } from "./stages.js"
import { compareStates, markWith, splitMark, type StateTypes } from "./stateTypes.js"

type ImageOf<S, R> = Image<Versioned<S>, Results<R>>

/** How a machine reads values of other Schemas. */
interface Reading<C, R> {
  /** `undefined` if the machine's own codec reads them. */
  readonly command: Foreign<C> | undefined
  readonly result: Codec<R>
  readonly state: StateTypes | undefined
}

/** The prefix for the mark of a Schema that is older than that of the node that wrote the mark. */
const older = "-"

/** Maximum number of remembered Schemas. Each was in use at some time of a rolling upgrade. */
const maxKnown = 64

const cached = <A>(known: Map<string, A>, key: string, make: () => A): A => {
  if (known.has(key)) return known.get(key) as A // it has the key
  if (known.size >= maxKnown) known.clear()
  const made = make()
  known.set(key, made)
  return made
}

export class SchemaReader<S, C, R> implements Layout {
  readonly text: string
  readonly initial: InitialState<Versioned<S>>
  private readonly own: Descriptions
  private unsaved: Unsaved | undefined
  /** The Schemas that these data have had, the oldest first. */
  private history: ReadonlyArray<Descriptions> = []
  /** The Schemas of the journal, as far as it is read. `undefined` for the Schemas of this node. */
  previous: string | undefined
  /**
   * For the data of a snapshot in the journal: the Schemas under which it was written, if they differ from the current
   * ones.
   */
  private readonly images = new WeakMap<Uint8Array, string>()
  private readonly readings = new Map<string, Reading<C, R>>()
  private readonly commands = new Map<string, Foreign<C> | undefined>()
  private readonly losses = new Map<string, Loss | undefined>()
  private readonly states = new Map<string, StateTypes | undefined>()
  private readonly narrowings = new Map<string, boolean>()

  /** `isSigned` means that signatures and digests cover the bytes, so they must not change. */
  constructor(private readonly machine: Machine<S, C, R>, private readonly isSigned = false) {
    const { state } = machineAt(machine, 1)
    this.own = {
      command: describe(machine.command),
      result: describe(machine.result),
      state: describe(state),
      migrations: stagesOf(machine).map(({ next, until }) => [until, describe(next.state)]),
      minVersion: minVersionOf(machine)
    }
    this.text = textOf(this.own)
    const version = this.own.minVersion
    const first = { state: machineAt(machine, version).initial, revision: 0, version }
    this.initial = new InitialState({
      state: first,
      text: this.text,
      encode: () => batched(machine).encode({ state: first, sessions: [] }),
      read: (data, text) => this.recordedInitial(data, text),
      hasLayout: (text) => isSameDescription(this.completed(text, 1), this.own.state)
    }, machine.isInitialFixed === true)
  }

  private recordedInitial(data: Uint8Array, text: string): Versioned<S> {
    try {
      return this.readUnder(text, (codec) => codec.decode(new Reader(data))).state
    } catch (error) {
      throw error instanceof NodeHalted ? new CodecError({ reason: error.detail, offset: -1 }) : error // a later version
    }
  }

  takeUnsaved(): Unsaved | undefined {
    const { unsaved } = this
    this.unsaved = undefined
    return unsaved
  }

  noteConversion(text: string): void {
    if (isConverted(parse(text).command, this.machine.command)) this.converted(0)
  }

  private converted(index: number): void {
    this.unsaved = { reason: "Converted", index: Math.max(index, this.unsaved?.index ?? 0) }
  }

  /**
   * The machine that the protocol runs. It begins with the initial state that the data have recorded. `images` is set
   * if snapshots may be in pages.
   */
  executor(size: StateSize, images?: PagedImages): StateMachine<Versioned<S>, Batch<C>, Results<R>> {
    const { initial, isSigned, machine } = this
    // signed images are equal at all replicas: they have one layout, and no history
    const readUnder: ReadUnder<ImageOf<S, R>> = isSigned ? (_, decode) => decode(imageCodec(machine)) : this.readUnder
    const paging = images && { images, readUnder }
    const own = batched(machine, size, isSigned || images === undefined ? undefined : this, paging)
    const apply = machine.migration ? applyOfStages(machine, own, (stage) => batched(stage, size)) : own.apply
    const { minVersion } = this.own
    const first = () => this.first()
    return {
      ...own,
      apply: (given, batch, index, series, sequence) => {
        const before = beginning(machine, given, batch)
        // a shared log may have no snapshot
        if (before.version < minVersion) {
          executable(machine.name, "the log", () => this.assertMigrations(before.version))
        }
        return apply(before, batch, index, series, sequence)
      },
      decode: (bytes) => {
        const image = own.decode(bytes)
        this.assertMigrations(image.state.version)
        return image
      },
      ...(!isSigned && { renewed: this.renewed }),
      // a later release may lack the migration, and could not apply the whole log
      mayInitialChange: !initial.isFixed || machine.migration !== undefined,
      get initial() {
        return first()
      }
    }
  }

  /** The state before the first entry of the log. */
  private first(): Versioned<S> {
    const { history, initial, isSigned, machine, own: { minVersion } } = this
    if (isSigned) return initial.state
    let first = initial.state
    // a release that a shared log has refused may have recorded its own version
    if (first.version > Math.max(minVersion, history[0]?.minVersion ?? 1)) {
      first = { state: machineAt(machine, minVersion).initial, revision: 0, version: minVersion }
    }
    return first.version === 1 ? first : { ...first, isAssumed: true }
  }

  /**
   * Throws if a state of this version needs code that this release lacks. `writers` are the releases that have had the
   * state.
   */
  private assertMigrations(inForce: number, writers = this.history): void {
    const { version: highest = 1 } = this.machine
    const { minVersion } = this.own
    const refuse = (reason: string): never => {
      throw new CodecError({ reason, offset: -1 })
    }
    const versionsOf = ({ migrations }: Descriptions) => migrations.map(([version]) => version)
    const removed = writers.flatMap(versionsOf).filter((one) => one <= highest && !versionsOf(this.own).includes(one))
    const lacked = removed.find((version) => inForce < version)
    if (lacked !== undefined) {
      refuse(
        `the migration to version ${lacked} has not run on these data, and this release no longer has it; ` +
          "start this node with a release that has it"
      )
    }
    if (inForce < minVersion) refuse(belowMinimum(inForce, minVersion))
    const latest = Math.max(...removed)
    if (latest > minVersion) {
      refuse(
        `this release no longer has the migration to version ${latest}; give the machine \`minVersion: ${latest}\`, so ` +
          "that it refuses data which still need the migration"
      )
    }
  }

  follows(text: string | undefined, known: ReadonlyArray<string> = text === undefined ? [] : [text]): void {
    this.learn(known)
    this.previous = text === this.text ? undefined : text
    const other = text === undefined || !this.isSigned ? undefined : this.otherPart(text)
    if (other !== undefined) throw new CodecError({ reason: signed(other), offset: -1 })
  }

  get texts(): ReadonlyArray<string> {
    const known = this.history.map(textOf)
    return known.includes(this.text) ? known : [...known, this.text]
  }

  learn(texts: ReadonlyArray<string>): void {
    const known = this.history.map(textOf)
    const all = merged(known, texts)
    if (all.length === known.length) return
    this.history = all.map(parse)
    this.readings.clear()
    this.commands.clear()
  }

  /** Whether this machine can read no command that was written under any of these texts. */
  isForeignTo(texts: ReadonlyArray<string>): boolean {
    return texts.length > 0 && texts.every((text) => isForeign(parse(text).command, this.machine.command)) &&
      this.machine.migration?.command === undefined
  }

  lossAt(declaration: string): Loss | undefined {
    if (declaration === this.text) return undefined
    return cached(this.losses, declaration, () => this.compare(declaration))
  }

  private compare(declaration: string): Loss | undefined {
    if (declaration === shortened(this.text, 0)) return undefined // it was too long to be sent
    try {
      return lossOf(this.machine.command, parse(declaration).command)
    } catch {
      return () => "what it declares of them cannot be compared"
    }
  }

  narrowest(
    declared: ReadonlyArray<readonly [unknown, string]>,
    at: Omit<Versioned<unknown>, "state"> | undefined
  ): Foreign<C> | undefined {
    const version = at?.version ?? 1
    let found: StateTypes | undefined
    for (const [, declaration] of this.isSigned ? [] : declared) {
      const types = this.statesUnder(declaration)
      if (types?.at(version)?._tag !== "Narrower") continue
      if (found === undefined || this.isNarrower(types.text, found.text, version)) found = types
    }
    if (at?.isAssumed !== true) return this.checkedBy(undefined, found)
    const text = textOf({ ...parse(found?.text ?? this.text), minVersion: version })
    return this.checkedBy(undefined, this.statesUnder(text))
  }

  private isNarrower(one: string, other: string, version: number): boolean {
    const stateOf = (text: string) => partOf(parse(text), version)
    return one !== other && cached(
      this.narrowings,
      `${version} ${one} ${other}`,
      () => compareStates(stateOf(one), stateOf(other))?._tag === "Narrower"
    )
  }

  /** The Schemas of the state in a text. `undefined` if they accept the same values as those of this node. */
  private statesUnder(text: string): StateTypes | undefined {
    return cached(this.states, text, () => {
      // a declaration may have been too long to be sent; `lossAt` then refuses the commands
      const theirs = Either.getOrUndefined(Either.try(() => parse(text)))
      if (theirs === undefined) return undefined
      const versions = [1, ...[...theirs.migrations, ...this.own.migrations].map(([version]) => version)]
      const stages = versions.toSorted((a, b) => a - b).map((version) => {
        const description = partOf(theirs, version)
        const isOwn = description === partOf(this.own, version)
        return {
          version,
          other: isOwn ? undefined : compareStates(description, machineAt(this.machine, version).state)
        }
      })
      const { minVersion } = theirs
      return minVersion === this.own.minVersion && stages.every(({ other }) => other === undefined) ? undefined : {
        minVersion,
        text: textOf({ ...theirs, command: null, result: null }),
        at: (inForce) => stages.findLast(({ version }) => version <= inForce)?.other
      }
    })
  }

  /** Adds the Schemas of the state to those of commands. */
  private checkedBy(commands: Foreign<C> | undefined, types: StateTypes | undefined): Foreign<C> | undefined {
    return types === undefined ? commands : {
      decode: commandsOf(this.machine.command),
      ...commands,
      mark: markWith(commands?.mark ?? this.own.command, types.text),
      stateAt: types.at,
      minVersion: types.minVersion
    }
  }

  get isMixed(): boolean {
    return this.history.some((one) => !isSameSchemas(textOf(one), this.text)) ||
      [...this.commands.values(), ...this.states.values()].some((foreign) => foreign !== undefined)
  }

  get isFirst(): boolean {
    const [first] = this.history
    return first === undefined || isSameSchemas(textOf(first), this.text)
  }

  /** Whether these data had a Schema before they had that of this node. */
  private isOlder(part: Part, description: string): boolean {
    const [its, own] = [this.positionOf(part, description), this.positionOf(part, partOf(this.own, part))]
    return its >= 0 && (own < 0 || its < own)
  }

  private isLater(part: Part, description: string): boolean {
    const own = this.positionOf(part, partOf(this.own, part))
    return own >= 0 && own < this.positionOf(part, description)
  }

  /** When these data first had a Schema, or -1. */
  private positionOf(part: Part, description: string | null): number {
    return this.history.findIndex((one) => {
      const known = this.completed(textOf(one), part)
      return (known === null) === (description === null) && isSameDescription(known, description)
    })
  }

  /**
   * The description of a part in a text. Version 0.2.0 wrote no details, and no description of a combinator. The next
   * start of these data that had the same Schemas has described them.
   */
  private completed(text: string, part: Part): string | null {
    let description = partOf(parse(text), part)
    const at = this.history.findIndex((one) => textOf(one) === text)
    for (const later of at < 0 ? [] : this.history.slice(at + 1)) {
      const next = partOf(later, part)
      if (!isSameDescription(description, next)) break
      if (next !== null && next.length > (description?.length ?? 0)) description = next
    }
    return description
  }

  private reading(text: string): Reading<C, R> {
    const before = this.readings.get(text)
    if (before !== undefined) return before
    const written = parse(text)
    const reading = {
      command: written.command === null ? undefined : this.foreign(written.command, false),
      result: resultReaderOf(written.result, this.machine.result),
      state: this.statesUnder(text)
    }
    if (this.readings.size >= maxKnown) this.readings.clear()
    this.readings.set(text, reading)
    return reading
  }

  /**
   * Returns how to read commands that were written under a description. `isOlder` means that a node with the Schema of
   * this one declares the description older.
   */
  private foreign(description: string, isOlder: boolean): Foreign<C> | undefined {
    const { command } = this.machine
    if (description === this.own.command) return undefined
    const mark = isOlder || this.isOlder("command", description) ? older + description : description
    if (this.commands.has(mark)) return this.commands.get(mark)
    const at = this.positionOf("command", description)
    const precedes = (other: string | null) => at >= 0 && at < this.positionOf("command", other)
    // also if the codec of this node reads them as they are, because others may not
    const foreign = isSameMeaning(description, command)
      ? undefined
      : {
        mark,
        description,
        isConverted: isConverted(description, command),
        decode: commandsOf(commandReaderOf(description, this.machine, precedes))
      }
    if (this.commands.size >= maxKnown) this.commands.clear()
    this.commands.set(mark, foreign)
    return foreign
  }

  /** The codec of batches among records that were written under `usual`, or by this node if it is `undefined`. */
  private batchesUnder(usual: () => Reading<C, R> | undefined, isJournal = false): Codec<Batch<C>> {
    return batchCodec(this.machine.command, {
      isJournal,
      usual: () => this.checkedBy(usual()?.command, usual()?.state),
      marked: (whole) => {
        const [mark, states] = splitMark(whole)
        const isOlder = mark?.startsWith(older) === true
        const foreign = mark === null ? undefined : this.foreign(
          isOlder ? mark.slice(older.length) : mark,
          isOlder && usual()?.command === undefined
        )
        return this.checkedBy(
          isJournal && foreign !== undefined ? this.asLogged(foreign) : foreign,
          states === undefined ? usual()?.state : this.statesUnder(states)
        )
      }
    })
  }

  /** Commands that an earlier release of this node has received get the defaults of that release again. */
  private asLogged(foreign: Foreign<C>): Foreign<C> {
    const { description, isConverted, mark } = foreign
    if (this.previous === undefined || description === undefined || isConverted !== true) return foreign
    const key = `${mark} in ${this.previous}`
    if (this.commands.has(key)) return this.commands.get(key)!
    const logged = parse(this.previous).command
    const fill = logged === null ? undefined : fillerOf(description, logged)
    const { decode } = readerOf("command", logged, this.machine.command, false)
    const found = fill === undefined || this.machine.migration?.command !== undefined
      ? foreign
      : { ...foreign, decode: commandsOf<C>({ decode: (reader) => decode(new Reader(fill(reader))) }) }
    this.commands.set(key, found)
    return found
  }

  /** The codec of batches in the journal. */
  get batches(): Codec<Batch<C>> {
    return this.batchesUnder(() => this.previous === undefined ? undefined : this.reading(this.previous), true)
  }

  /**
   * Records the Schemas under which the image of a snapshot in the journal was written. `recovered` reads the latest
   * one.
   */
  readonly noted = <A extends { readonly snapshot?: { readonly data: Uint8Array } | undefined }>(held: A): A => {
    if (held.snapshot !== undefined && this.previous !== undefined) this.images.set(held.snapshot.data, this.previous)
    return held
  }

  /**
   * The state from which a node starts: the latest snapshot, with its image in the layout of this node, and the
   * commands after it. Throws `CodecError` if this node cannot read them whole.
   */
  readonly recovered = <D extends Logged>(durable: D): D => {
    const { initial } = this
    const { log, snapshot } = durable
    // Synod 0.1.0 recorded no Schemas, and has only version 1
    if (log.last > 0 && this.history.length === 0) this.assertMigrations(1)
    if (log.last > 0 && snapshot === undefined) {
      this.assertMigrations(initial.isFixed ? this.history[0]?.minVersion ?? 1 : initial.state.version)
    }
    if (log.last === 0 || snapshot !== undefined) initial.reset()
    if (snapshot === undefined && !initial.isFixed) this.unsaved = { reason: "Entries", index: 1 }
    const foreign = lastForeign(durable)
    if (foreign !== undefined) this.converted(foreign)
    if (snapshot === undefined) return withReadableLog(durable)
    const text = this.images.get(snapshot.data)
    const data = text === undefined ? snapshot.data : advising(() => this.image(snapshot.data, text))
    // a blank member gets the snapshot, and not the whole log, which it would apply to its own initial state, or
    // without a migration that was removed
    const rest = (initial.isFixed && this.own.minVersion === 1) || log.floor > 0 ? log : log.compactTo(1)
    return withReadableLog({ ...durable, log: rest, snapshot: { ...snapshot, data } })
  }

  /** The image of another Schema in the layout of this node. */
  private image(data: Uint8Array, text: string): Uint8Array {
    if (isReference(data)) return data // it contains the Schemas of its pages
    const image = this.read(text, (codec) => codec.decode(new Reader(data)))
    return image === undefined ? data : batched(this.machine, undefined, this).encode(image)
  }

  /**
   * Reads an image under the Schemas that wrote it. Returns `undefined` if the codec of this node reads it as it is.
   */
  private read(text: string, decode: Decode<ImageOf<S, R>>): ImageOf<S, R> | undefined {
    const version = versionIn(decode, this.machine)
    this.assertMigrations(version, [...this.history, parse(text)])
    const machine = machineAt(this.machine, version)
    const written = this.completed(text, version)
    const { result } = this.reading(text)
    const whole = readerOf("state", written, machine.state, false)
    if (result === this.machine.result && whole === machine.state) return undefined
    if (isConverted(written, machine.state)) this.converted(0)
    const read = (state: Codec<S>) => {
      const image = decode(imageCodec({ ...machine, migration: undefined, result, state }, this))
      // this node is new, and the other one has had no other Schemas, so they are the earlier ones
      if (this.history.length === 0) this.learn([text])
      return image
    }
    return written === null ? read(whole) : this.state(read, whole, written, version)
  }

  readonly imageOf = (images: PagedImages, reference: Reference): ImageOf<S, R> =>
    images.imageOf(reference, this.readUnder).image

  /** Reads an image that is in pages. */
  readonly readUnder: ReadUnder<ImageOf<S, R>> = (text, decode) =>
    advising(() => this.read(text, decode)) ?? decode(imageCodec(this.machine, this))

  /**
   * Reads a state whole, or without the parts that the Schema of this node has removed. The image itself may show which
   * Schema is later, so it is read first.
   */
  private state<A>(read: (state: Codec<S>) => A, whole: Codec<S>, written: string, version: number): A {
    const { state } = machineAt(this.machine, version)
    const found = Either.try(() => read(whole))
    const unsafe = unsafety(written, state)
    // a node that goes back reads every state that its earlier Schema accepts
    if (unsafe !== undefined && Either.isRight(found) && this.isOlder(version, written)) {
      throw new CodecError({ reason: `state: ${unsafe.replace(/\.$/, "")}`, offset: -1 })
    }
    if (Either.isRight(found)) {
      const removed = this.isLater(version, written) ? lacking(written, state) : undefined
      if (removed === undefined) return Sides.right(found)
      throw new CodecError({ reason: `state: ${removed}`, offset: -1 })
    }
    if (unsafe !== undefined) throw Sides.left(found)
    const rest = Either.try(() => read(readerOf("state", written, state, true)))
    if (Either.isRight(rest) && this.isOlder(version, written)) return Sides.right(rest)
    throw Sides.left(found)
  }

  /** The image of another node, which declared this text, in the layout of this node. */
  readonly renewed = (data: Uint8Array, declaration: string, index: number): Uint8Array =>
    executable(this.machine.name, `the snapshot at index ${index}`, () => this.image(data, schemasIn(declaration)))

  /**
   * The codec of messages, based on those of batches and results. Messages of peers with other Schemas are read
   * according to their declarations, which are also the `layout` of the images in them.
   */
  messages<M>(codecOf: (command: Codec<Batch<C>>, result: Codec<Results<R>>, layout?: string) => Codec<M>): Codec<M> {
    const { result } = this.machine
    return {
      ...codecOf(this.batchesUnder(() => undefined), resultsCodec(result)),
      declaration: this.text,
      under: (declaration) => {
        const theirs = this.reading(declaration)
        const codec = codecOf(this.batchesUnder(() => theirs), resultsCodec(theirs.result), declaration)
        return (reader) => codec.decode(reader)
      }
    }
  }

  /**
   * The codec of messages with signed bytes. Peers with another layout are refused, because their signatures could not
   * be checked.
   */
  signed<M>(codec: Codec<M>): Codec<M> {
    return {
      ...codec,
      declaration: this.text,
      under: (declaration) => {
        const other = this.otherPart(declaration)
        if (other !== undefined) {
          const reason =
            `its ${other} has another layout; signatures cover the bytes, so all replicas need the same one`
          throw new CodecError({ reason, offset: -1 })
        }
        return codec.decode
      }
    }
  }

  /** The part whose bytes differ under this text, if any. */
  private otherPart(text: string): Name | undefined {
    const { command, result, state } = this.machine
    const theirs = parse(text)
    if (!isSameLayout(command, theirs.command)) return "command"
    if (!isSameLayout(result, theirs.result)) return "result"
    return isSameLayout(state, theirs.state) ? undefined : "state"
  }
}

/** Returns the version in an image, if it can matter. */
const versionIn = <S, C, R>(decode: Decode<ImageOf<S, R>>, machine: Machine<S, C, R>): number =>
  // `decode` returns what its codec reads
  (machine.version ?? 1) === 1 ? 1 : (decode as unknown as Decode<number>)(versionCodec(headCodec(machine)))

/** A codec that passes each value through `f` when it is read. */
export const decodedBy = <A, Of extends Codec<A>>(codec: Of & Codec<A>, f: (value: A) => A): Of => {
  const { decodeSteps } = codec
  return {
    ...codec,
    decode: (reader: Reader) => f(codec.decode(reader)),
    ...(decodeSteps && {
      *decodeSteps(reader: Reader) {
        return f(yield* decodeSteps(reader))
      }
    })
  }
}

/** Why a node with an algorithm that uses signatures does not start from its data. */
const signed = (part: Name): string =>
  `the Schema of the ${part} lays out its values in another way than the one that wrote them, and the replicas have ` +
  "signed those bytes. Start this node with the earlier Schemas, or begin a new cluster with the new ones"
