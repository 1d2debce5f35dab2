/**
 * Reads values of a machine that nodes with other Schemas wrote: in the journal of this node, which contains its
 * Schemas (`../origin.ts`), in the messages of other nodes, which declare their Schemas when they connect, and in batches
 * that contain their own Schemas.
 *
 * It decides whether a release may start on these data. `ImageReader` reads the states, and `BatchReader` the commands.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { type Codec, CodecError, Reader } from "../../../../../network/Codec.js"
import { hasKeyFilter } from "../../../../../network/codec/conformance/keyLosses.js"
import { choicesOf } from "../../../../../network/codec/conformance/keyReferee.js"
import { type Difference, isUnsafe } from "../../../../../network/codec/translation/differences.js"
import { isUndeclared } from "../../../../../network/codec/translation/edits.js"
import { isDescribed } from "../../../../../network/SchemaChange.js"
import { acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { type Batch, executable, type Foreign, type Results, resultsCodec, type Versioned } from "../batch.js"
import { batched, imageCodec } from "../batchMachine.js"
import { declarationOf, schemasIn } from "../divergence/messages.js"
import type { Signers } from "../outcomes/Ballots.js"
import { releaseOf } from "../outcomes/batchDigests.js"
import { hasClassValues, schemaHashOf } from "../outcomes/digests.js"
import { Outcomes } from "../outcomes/Outcomes.js"
import { advising, isBehind, lastForeign, type Logged, withReadableLog } from "../recovery.js"
import { type Decode, isReference, type PagedImages, type Reference } from "../snapshot/pagedImages.js"
import { BatchReader } from "./BatchReader.js"
import { cached } from "./cached.js"
import { ClassGuard } from "./ClassGuard.js"
import { CleanStop } from "./CleanStop.js"
import { type Name, parse, partOf } from "./descriptions.js"
import { DiskResults } from "./DiskResults.js"
import { findingsBetween, removedIn, replayRefusal, returnedIn, undeclaredIn, withoutRemovals } from "./edits.js"
import { type ImageOf, ImageReader } from "./ImageReader.js"
import { InitialState } from "./InitialState.js"
import { KnownSchemas } from "./KnownSchemas.js"
import type { Layout, Loss } from "./layout.js"
import { isConverted, isForeign, isSameDescription, isSameLayout } from "./otherSchema.js"
import type { Unsaved } from "./PromptSnapshot.js"
import { SchemaTags } from "./SchemaTags.js"
import { machineAt, machinesOf, stagesOf } from "./stages.js"

export class SchemaReader<S, C, R> implements Layout {
  readonly text: string
  readonly declaration: string
  readonly initial: InitialState<Versioned<S>>
  readonly cleanStop: CleanStop
  readonly schemaTags: SchemaTags<S, C, R> | undefined
  readonly diskResults: DiskResults<S, C, R>
  readonly classGuard: ClassGuard
  readonly outcomes: Outcomes
  readonly known: KnownSchemas<S, C, R>
  private readonly reader: BatchReader<S, C, R>
  private readonly imageReader: ImageReader<S, C, R>
  private readonly losses = new Map<string, ReadonlyArray<Difference>>()
  private unsaved: Unsaved | undefined
  private readonly warnings = new Set<string>()
  isUntried = false
  /** The Schemas under which the snapshot was written from which the node has started. */
  private saved: string | undefined
  /** The texts of a shared log in their order. One is there again if its release has returned after a removal. */
  private order: ReadonlyArray<string> = []
  /** The Schemas of the journal, as far as it is read. `undefined` for the Schemas of this node. */
  previous: string | undefined
  /**
   * For the data of a snapshot in the journal: the Schemas under which it was written, if they differ from the current
   * ones.
   */
  private readonly images = new WeakMap<Uint8Array, string>()

  /** True if signatures and digests cover the bytes, so that they must not change. */
  readonly isSigned: boolean

  constructor(
    readonly machine: Machine<S, C, R>,
    { isOnSharedLog = false, signers }: { readonly isOnSharedLog?: boolean; readonly signers?: Signers } = {}
  ) {
    this.isSigned = signers !== undefined
    this.cleanStop = new CleanStop(machine.version ?? 1)
    this.known = new KnownSchemas(machine)
    this.reader = new BatchReader(machine, this.known, () => this.previous, this.isSigned)
    this.imageReader = new ImageReader(machine, this.known, {
      schemaHistory: this,
      resultUnder: (text) => this.reader.reading(text).result,
      spent: (text, version) => this.spent(text, version, true),
      onConverted: () => this.converted(0)
    })
    this.text = this.known.text
    const isTagged = signers !== undefined && machine.isInitialFixed !== true
    this.schemaTags = isTagged ? new SchemaTags(this.known, this.reader, signers.faults) : undefined
    this.diskResults = new DiskResults(machine, this.known)
    this.classGuard = new ClassGuard({
      machine: machine.name,
      isSigned: this.isSigned,
      texts: () => this.texts,
      predecessors: () =>
        isOnSharedLog ? [] : [...this.texts.slice(0, this.texts.indexOf(this.text)), this.saved ?? this.text],
      warn: (warning) => void this.warnings.add(warning),
      editsUnder: (text) => this.reader.classEditsUnder(text)
    })
    const states = machinesOf(machine).map(({ state }) => state)
    const isFiltered = machine.isInitialFixed !== true && states.some(hasKeyFilter)
    this.outcomes = new Outcomes({
      machine: machine.name,
      hasKeyFilter: isFiltered,
      hasOwnFilter: isFiltered || (machine.isInitialFixed !== true && hasClassValues(machine)),
      release: releaseOf(machine),
      isOnSharedLog,
      choices: choicesOf(isFiltered ? states : []),
      schemas: stagesOf(machine).map(({ until }) => schemaHashOf(machine, until)),
      reject: machine.disk?.reject,
      signers,
      tokenAt: (index) => this.replayToken(index),
      warn: (warning) => void this.warnings.add(warning),
      onAccepted: (index) => this.converted(index) // without a snapshot, the next start would need the token again
    })
    this.declaration = declarationOf(this.text, this.outcomes.port.release?.code)
    const version = this.known.own.minVersion
    const first = { state: machineAt(machine, version).initial, revision: 0, version }
    this.initial = new InitialState({
      state: first,
      text: this.text,
      encode: () => batched(machine).encode({ state: first, sessions: [] }),
      read: (data, text) => this.recordedInitial(data, text),
      hasLayout: (text) => isSameDescription(this.known.completed(text, 1), this.known.own.state)
    }, machine.isInitialFixed === true)
  }

  private recordedInitial(data: Uint8Array, text: string): Versioned<S> {
    try {
      return this.readUnder(text, (codec) => codec.decode(new Reader(data)), true).state
    } catch (error) {
      throw error instanceof NodeHalted ? new CodecError({ reason: error.detail, offset: -1 }) : error // a later version
    }
  }

  takeUnsaved(): Unsaved | undefined {
    const { unsaved } = this
    this.unsaved = undefined
    return unsaved
  }

  /** Asks for a snapshot, for which no call waits. */
  requestSnapshot(): void {
    this.unsaved ??= { reason: "Entries", index: 0 }
  }

  /** Whether a shared log has met this release after that of a text. */
  cameAfter(text: string): boolean {
    return this.order.lastIndexOf(text) < this.order.lastIndexOf(this.text)
  }

  noteConversion(text: string): void {
    if (isConverted(parse(text).command, this.machine.command)) this.converted(0)
  }

  /**
   * The fields that commands of the release of this text may have stored, and that this one would lose if it applied
   * them again. It does not matter which of the two releases came first.
   */
  lostInReplay(text: string): ReadonlyArray<Difference> {
    return this.mayDrop ? distinct([...this.lostFrom(text), ...this.returned(text, true)]) : []
  }

  /** Whether this release lacks those fields only because it is older than the release of this text. */
  predates(text: string): boolean {
    return this.lostSince(text).length + this.returned(text, true).length === 0
  }

  /** The token names a position in the log, so one that stays in the environment accepts no later loss. */
  replayToken(position: number): string {
    return `${encodeURIComponent(this.machine.name)}@replay-${position}`
  }

  /** Returns why this release must not apply the commands of that text again, unless an operator has accepted the loss. */
  judgeReplay(text: string, position: number): string | undefined {
    const token = this.replayToken(position)
    if (!acceptedTokens().includes(token)) return replayRefusal(this.lostInReplay(text), token)
    const lost = this.lostInReplay(text).map(({ message }) => message)
    this.warnings.add(
      `state: ${lost.join(" ")} As its token allows, this node drops what the last commands have stored there`
    )
    this.converted(0) // without a snapshot, the next start on a shared log would need the token again
    return undefined
  }

  drainWarnings(warn: (text: string) => void): void {
    if (this.warnings.size === 0) return
    for (const text of this.warnings) warn(text)
    this.warnings.clear()
  }

  /** The state under a text, if it can be compared with that of this release. */
  private stateIn(text: string): string | null {
    const { state, version = 1 } = this.machine
    const theirs = Result.getOrUndefined(Result.try(() => parse(text))) // a long declaration is sent as its hash
    if (theirs === undefined || !isDescribed(state)) return null
    // a migration converts the state of the machine that had these fields
    const isMigrated =
      (this.known.own.migrations.at(-1)?.[0] ?? 0) > (theirs.migrations.at(-1)?.[0] ?? theirs.minVersion)
    return isMigrated ? null : partOf(theirs, version) ?? null
  }

  /** The fields of the state under a text that this release lacks, unless a line of `removed` means them. */
  private lostFrom(text: string): ReadonlyArray<Difference> {
    return cached(this.losses, text, () => {
      const written = text === this.text ? null : this.stateIn(text)
      if (written === null) return []
      return [...undeclaredIn(findingsBetween(written, this.machine.state)), ...this.returned(text, false)]
    })
  }

  /** The fields under a text that only a spent line of `removed` names. `isOwn` says that this node has data of that text. */
  private returned(text: string, isOwn: boolean): ReadonlyArray<Difference> {
    const { state, version = 1 } = this.machine
    const written = text === this.text ? null : this.stateIn(text)
    const spent = written === null ? undefined : this.spent(text, version, isOwn)
    return spent === undefined ? [] : returnedIn(written!, state, spent)
  }

  /** Signed bytes never change, and the states of Synod's own machines and those on disk have no fields that a release drops. */
  get mayDrop(): boolean {
    return !this.isSigned && this.machine.isInitialFixed !== true
  }

  lostToBranch(text: string): ReadonlyArray<Difference> {
    const lost = this.mayDrop ? this.lostFrom(text) : []
    if (lost.length === 0) return []
    const own = partOf(this.known.own, this.machine.version ?? 1)!
    return findingsBetween(own, this.stateIn(text)!).some((one) => isUndeclared(one) || isUnsafe(one)) ? lost : []
  }

  /** Returns whether the text of this node must be added again, because a release after it has removed one of its fields. */
  noteOrder(texts: ReadonlyArray<string>): boolean {
    const { state, version = 1 } = this.machine
    this.order = texts
    this.losses.clear()
    const own = partOf(this.known.own, version)
    return isDescribed(state) && texts.slice(texts.lastIndexOf(this.text) + 1).some((text) => {
      const later = partOf(parse(text), version)
      return removedIn(later).length > 0 && findingsBetween(own!, later!).some(({ isDeclared }) => isDeclared)
    })
  }

  /** The fields that this release lacks, if these data have had the state of that text before the one of this release. */
  lostSince(text: string): ReadonlyArray<Difference> {
    const { version = 1 } = this.machine
    if (!this.mayDrop || this.lostFrom(text).length === 0) return []
    return this.known.isOlder(version, this.stateIn(text)!) ? this.lostFrom(text) : [] // it has the lost fields
  }

  private converted(index: number): void {
    this.unsaved = { reason: "Converted", index: Math.max(index, this.unsaved?.index ?? 0) }
  }

  follows(text: string | undefined, known: ReadonlyArray<string> = text === undefined ? [] : [text]): void {
    this.learn(known)
    this.previous = text === this.text ? undefined : text
    const other = text === undefined || !this.isSigned ? undefined : this.otherPart(text)
    if (other !== undefined) throw new CodecError({ reason: signed(other), offset: -1 })
  }

  get texts(): ReadonlyArray<string> {
    return this.known.texts
  }

  learn(texts: ReadonlyArray<string>): void {
    if (!this.known.learn(texts)) return
    this.reader.forget()
    this.losses.clear()
  }

  get isMixed(): boolean {
    return this.known.hasOthers || this.reader.hasMetOthers
  }

  lossAt(declaration: string): Loss | undefined {
    return this.reader.lossAt(declaration)
  }

  hasOtherConstructors(declaration: string, version: number): boolean {
    return this.reader.constructorsUnder(declaration, version) !== undefined
  }

  /** True if an earlier or later release of these data has such constructors, so that the log may have votes. */
  get knowsOtherConstructors(): boolean {
    return this.texts.some((text) => this.hasOtherConstructors(text, this.machine.version ?? 1))
  }

  narrowest(
    declared: ReadonlyArray<readonly [unknown, string]>,
    at: Omit<Versioned<unknown>, "state"> | undefined
  ): Foreign<C> | undefined {
    return this.reader.narrowest(this.isSigned ? [] : declared, at)
  }

  /** The codec of batches in the journal. */
  get batches(): Codec<Batch<C>> {
    return this.reader.journal
  }

  /** Whether this machine can read no command that was written under any of these texts. */
  isForeignTo(texts: ReadonlyArray<string>): boolean {
    return texts.length > 0 && texts.every((text) => isForeign(parse(text).command, this.machine.command)) &&
      this.machine.migration?.command === undefined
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
    this.diskResults.assertStartable(durable, this.previous, this.cleanStop.earlier?.version)
    // data of format 1 record no Schemas, and have only version 1
    if (log.last > 0 && this.known.history.length === 0) this.known.assertMigrations(1)
    if (log.last > 0 && snapshot === undefined) {
      this.known.assertMigrations(initial.isFixed ? this.known.history[0]?.minVersion ?? 1 : initial.state.version)
    }
    if (log.last === 0 || snapshot !== undefined) initial.reset()
    if (snapshot === undefined && !initial.isFixed) this.unsaved = { reason: "Entries", index: 1 }
    const foreign = lastForeign(durable)
    const seen = this.cleanStop.recovered(log.last)
    const applied = Math.max(log.floor, snapshot?.index ?? 0)
    this.outcomes.clear()
    const note = this.outcomes.readAhead(applied)
    for (let index = applied + 1; index <= log.last; index++) note(log.at(index)?.command, index)
    if (seen > applied && isBehind({ applied, durable })) {
      this.assertSameClasses(log, applied, seen)
      this.assertReplayable(durable, seen)
    }
    const saved = this.saved = snapshot && (this.images.get(snapshot.data) ?? this.text)
    this.isUntried = saved === undefined || !isSameState(saved, this.text, this.machine.version ?? 1)
    if (foreign !== undefined) this.converted(foreign)
    if (snapshot === undefined) return withReadableLog(durable)
    const text = this.images.get(snapshot.data)
    const data = text === undefined ? snapshot.data : advising(() => this.image(snapshot.data, text))
    // a blank member gets the snapshot, and not the whole log, which it would apply to its own initial state, or
    // without a migration that was removed
    const rest = (initial.isFixed && this.known.own.minVersion === 1) || log.floor > 0 ? log : log.compactTo(1)
    const versions = [1, ...this.known.own.migrations.map(([version]) => version)]
    const kept = this.classGuard.withoutCovered(rest, snapshot.index, versions)
    return withReadableLog({ ...durable, log: kept, snapshot: { ...snapshot, data } })
  }

  /**
   * A release that these data have had is judged only by the stamps of the batches. `previous` may have halted at once, and a refusal
   * would then leave no release that starts.
   */
  private assertSameClasses(log: Logged["log"], applied: number, seen: number): void {
    if (this.previous === undefined || this.known.indexOf(this.text) >= 0) return
    for (let index = seen; index > applied; index--) {
      if ((log.at(index)?.command?.size ?? 0) > 0) return this.classGuard.assertReplayable(this.previous)
    }
  }

  /**
   * The commands after the snapshot must not have stored a field that this release drops. Those after
   * `seen` have arrived during a clean stop.
   */
  private assertReplayable({ log, snapshot }: Logged, seen: number): void {
    if (this.previous === undefined || this.lostInReplay(this.previous).length === 0) return
    for (let index = seen; index > Math.max(log.floor, snapshot?.index ?? 0); index--) {
      if ((log.at(index)?.command?.size ?? 0) === 0) continue
      const reason = this.judgeReplay(this.previous, index)
      if (reason === undefined) return
      throw new CodecError({ reason, offset: -1 })
    }
  }

  /** The image of another Schema in the layout of this node. */
  private image(data: Uint8Array, text: string): Uint8Array {
    if (isReference(data)) return data // it contains the Schemas of its pages
    const image = this.imageReader.read(text, (codec) => codec.decode(new Reader(data)))
    return image === undefined ? data : batched(this.machine, undefined, this).encode(image)
  }

  /**
   * A removal is spent if it had already run when the release of this text wrote the state. Returns the codec of the state
   * without the spent removals, or `undefined` if no removal is spent.
   */
  private spent(text: string, version: number, isOwn: boolean): Codec<S> | undefined {
    const { known: { history }, order } = this
    // A journal has each release once. But the one that ran last came after all others, also if it had run before them.
    const before = isOwn && this.previous !== undefined
      ? history
      : order.length > 0
      ? order.slice(0, Math.max(0, order.lastIndexOf(text))).map(parse)
      : history.slice(0, Math.max(0, this.known.indexOf(text)))
    return withoutRemovals(machineAt(this.machine, version).state, before.map((one) => partOf(one, version)))
  }

  readonly imageOf = (images: PagedImages, reference: Reference): ImageOf<S, R> =>
    images.imageOf(reference, this.readUnder).image

  /** Reads an image that is in pages. */
  readonly readUnder = (text: string, decode: Decode<ImageOf<S, R>>, isInitial = false): ImageOf<S, R> =>
    advising(() => this.imageReader.read(text, decode, isInitial)) ?? decode(imageCodec(this.machine, this))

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
      ...codecOf(this.reader.batchesUnder(() => undefined), resultsCodec(result)),
      declaration: this.text,
      under: (declaration) => {
        const theirs = this.reader.reading(declaration)
        const codec = codecOf(this.reader.batchesUnder(() => theirs), resultsCodec(theirs.result), declaration)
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
        this.schemaTags?.hear(declaration)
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

const distinct = (lost: ReadonlyArray<Difference>): ReadonlyArray<Difference> => [
  ...new Map(lost.map((one) => [one.path, one])).values()
]

const isSameState = (a: string, b: string, version: number): boolean =>
  a === b || isSameDescription(partOf(parse(a), version), partOf(parse(b), version))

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
