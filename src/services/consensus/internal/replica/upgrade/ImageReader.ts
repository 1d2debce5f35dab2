/**
 * Reads the image of a state that a release with other Schemas has written.
 *
 * A state loses only the fields that the release declares as removed. A new release that lacks any other field is refused. One to
 * which a node goes back is refused if the field has values.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { type Codec, CodecError } from "../../../../../network/Codec.js"
import type { Difference } from "../../../../../network/codec/translation/differences.js"
import { isDescribed } from "../../../../../network/SchemaChange.js"
import type { Image } from "../../../../../protocols/replication/Types.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { Advised, type Results, type Versioned } from "../batch.js"
import { headCodec, imageCodec } from "../batchMachine.js"
import type { Decode } from "../snapshot/pagedImages.js"
import { parse, partOf } from "./descriptions.js"
import { findingsBetween, isRenaming, mergeRefusal, namesOf, refusalsIn, returnedIn, undeclaredIn } from "./edits.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import { bytesUnder } from "./otherLayout.js"
import { isConverted, lacking, readerOf } from "./otherSchema.js"
import type { SchemaHistory } from "./schemaHistory.js"
import { versionCodec } from "./stagedCodecs.js"
import { machineAt } from "./stages.js"
import { assertFits } from "./storedValues.js"

export type ImageOf<S, R> = Image<Versioned<S>, Results<R>>

/** Reads an image with this codec for its state. */
type ReadState<R> = <A>(state: Codec<A>) => ImageOf<A, R>

interface Port<S, R> {
  readonly schemaHistory: SchemaHistory
  /** The codec that reads the results of the release of a text. */
  readonly resultUnder: (text: string) => Codec<R>
  /** The codec of the state without the lines of `removed` that had run before that release, if there are any. */
  readonly spent: (text: string, version: number) => Codec<S> | undefined
  /** Called if the state must be saved in its new form, because a later release might not convert it in the same way. */
  readonly onConverted: () => void
}

export class ImageReader<S, C, R> {
  constructor(
    private readonly machine: Machine<S, C, R>,
    private readonly known: KnownSchemas<S, C, R>,
    private readonly port: Port<S, R>
  ) {}

  /**
   * Reads an image under the Schemas that wrote it. Returns `undefined` if the codec of this node reads it as it is.
   */
  read(text: string, decode: Decode<ImageOf<S, R>>, isInitial = false): ImageOf<S, R> | undefined {
    const version = versionIn(decode, this.machine)
    this.known.assertMigrations(version, [...this.known.history, parse(text)])
    const machine = machineAt(this.machine, version)
    const written = this.known.completed(text, version)
    const result = this.port.resultUnder(text)
    const whole = readerOf("state", written, machine.state, false)
    // also if the bytes stay the same, because the next release may lack the declaration
    if (written !== null && isRenaming(written, machine.state)) this.port.onConverted()
    const read: ReadState<R> = <A>(state: Codec<A>) => {
      const reading = { ...machine, migration: undefined, result, state } as unknown as Machine<A, C, R> // only its codecs are used
      const image = (decode as unknown as Decode<ImageOf<A, R>>)(imageCodec(reading, this.port.schemaHistory))
      // this node is new, and the other one has had no other Schemas, so they are the earlier ones
      if (this.known.history.length === 0) this.port.schemaHistory.learn([text])
      return image
    }
    assertFits(written, partOf(this.known.own, version), machine.state, false, (description) => [
      read(bytesUnder(description, machine.state)).state.state,
      readerOf("state", description, machine.state, true)
    ])
    if (result === this.machine.result && whole === machine.state) return undefined
    if (isConverted(written, machine.state)) this.port.onConverted()
    if (written === null) return read(whole)
    const image = this.state(read, whole, written, version, isInitial)
    if (!isInitial) this.guardReturned(read, text, written, version)
    return image
  }

  /**
   * Reads a state whole, or without the parts that the Schema of this node has removed. The image itself may show which
   * Schema is later, so it is read first.
   */
  private state(
    read: ReadState<R>,
    whole: Codec<S>,
    written: string,
    version: number,
    isInitial: boolean
  ): ImageOf<S, R> {
    const { state } = machineAt(this.machine, version)
    const found = Result.try(() => read(whole))
    const findings = isDescribed(state) ? findingsBetween(written, state) : []
    const [refusals, lost] = [refusalsIn(findings), undeclaredIn(findings)]
    const merge = this.known.isLater(version, written) ? mergeRefusal(findings) : undefined
    if (merge !== undefined) throw new CodecError({ reason: `state: ${merge}`, offset: -1 })
    const unsafe = refusals.length === 0 ? undefined : refusals.map(({ message }) => message).join("\n")
    // a node that goes back reads every state that its earlier Schema accepts
    // if a field has vanished, the refusal of a single value would advise a default where a new name is meant
    if (unsafe !== undefined && (Result.isSuccess(found) ? this.known.isOlder(version, written) : lost.length > 0)) {
      throw new CodecError({ reason: `state: ${unsafe.replace(/\.$/, "")}`, offset: -1 })
    }
    const isDropping = lost.length > 0 && this.known.isOlder(version, written)
    // also without values, because a member that has the field may still store some. No command has stored the initial values
    if (isDropping && !isInitial) throw undeclared(lost)
    if (Result.isSuccess(found)) {
      const removed = this.known.isLater(version, written) ? lacking(written, state) : undefined
      if (removed === undefined) return found.success
      throw new CodecError({ reason: `state: ${removed}`, offset: -1 })
    }
    if (unsafe !== undefined) throw found.failure
    const rest = Result.try(() => read(readerOf("state", written, state, true)))
    const error = found.failure
    if (Result.isFailure(rest) || !(error instanceof CodecError)) throw error
    if (!isDropping) throw new Advised(error, adviceOn(lost))
    return rest.success
  }

  /** A field may return after its removal, and the earlier declaration does not name its new values. */
  private guardReturned(read: ReadState<R>, text: string, written: string, version: number): void {
    const { state } = machineAt(this.machine, version)
    const spent = this.port.spent(text, version)
    const lost = spent === undefined ? [] : returnedIn(written, state, spent)
    if (spent === undefined || lost.length === 0) return
    if (Result.isSuccess(Result.try(() => read(readerOf("state", written, spent, false))))) return // it has no values
    throw undeclared(lost)
  }
}

const adviceOn = (lost: ReadonlyArray<Difference>): string => lost.map(({ message }) => message).join(" ")

const undeclared = (lost: ReadonlyArray<Difference>): Advised => {
  const reason = `the stored state has ${namesOf(lost)}, which this release would drop. Nothing was dropped`
  return new Advised(new CodecError({ reason, offset: -1 }), adviceOn(lost))
}

/** Returns the version in an image, if it can matter. */
const versionIn = <S, C, R>(decode: Decode<ImageOf<S, R>>, machine: Machine<S, C, R>): number =>
  // `decode` returns what its codec reads
  (machine.version ?? 1) === 1 ? 1 : (decode as unknown as Decode<number>)(versionCodec(headCodec(machine)))
