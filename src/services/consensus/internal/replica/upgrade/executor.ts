/**
 * The machine that a protocol runs: it applies batches under the version in force, and records their outcomes.
 *
 * @internal
 */
import { CodecError, encodeSync } from "../../../../../network/Codec.js"
import { isChecked } from "../../../../../network/codec/conformance/conformance.js"
import type { Image, StateMachine } from "../../../../../protocols/replication/Types.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { type Batch, executable, type Results, type Versioned } from "../batch.js"
import { batched, fenced, imageCodec } from "../batchMachine.js"
import { type BatchDigest, digesterOf, voteOf } from "../outcomes/batchDigests.js"
import { type Voters, votersFor } from "../outcomes/constructors.js"
import { measureOf, measureOfMigrated } from "../outcomes/digests.js"
import type { Outcomes } from "../outcomes/Outcomes.js"
import { hasOutcome } from "../outcomes/voting.js"
import { voteAt } from "../sequences.js"
import type { PagedImages, ReadUnder } from "../snapshot/pagedImages.js"
import type { StateSize } from "../snapshot/StateSize.js"
import { parse } from "./descriptions.js"
import { beginning } from "./firstVersion.js"
import type { InitialState } from "./InitialState.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import type { Layout } from "./layout.js"
import { type SchemaTags, unreadableCheckpoint } from "./SchemaTags.js"
import { applyOfStages } from "./stagedCodecs.js"
import { machineAt } from "./stages.js"
import { assertFits } from "./storedValues.js"

/** What the data of a node have recorded about their machine. */
interface Written<S, C, R> extends Layout {
  readonly machine: Machine<S, C, R>
  readonly known: KnownSchemas<S, C, R>
  readonly initial: InitialState<Versioned<S>>
  readonly isSigned: boolean
  readonly readUnder: ReadUnder<Image<Versioned<S>, Results<R>>>
  readonly schemaTags: SchemaTags<S, C, R> | undefined
}

interface Options {
  readonly size?: StateSize
  /** Set if snapshots may be in pages. */
  readonly images?: PagedImages
  /** Set for an execution apart from the replica, whose states no caller sees. */
  readonly apart?: Outcomes
}

/** What an execution may ask of `Outcomes`. */
interface Asked {
  readonly voters: Voters | undefined
  readonly isGuess: boolean
  readonly digest: BatchDigest
}

/** The state before the first entry of the log. */
const firstOf = <S, C, R>({ initial, isSigned, known, machine }: Written<S, C, R>): Versioned<S> => {
  const { history, own: { minVersion } } = known
  if (isSigned) return initial.state
  let first = initial.state
  // a release that a shared log has refused may have recorded its own version
  if (first.version > Math.max(minVersion, history[0]?.minVersion ?? 1)) {
    first = { state: machineAt(machine, minVersion).initial, revision: 0, version: minVersion }
  }
  return first.version === 1 ? first : { ...first, isAssumed: true }
}

const ofCheckpoint = <A>(decode: () => A): A => {
  try {
    return decode()
  } catch (error) {
    throw error instanceof CodecError ? new CodecError({ reason: unreadableCheckpoint(error), offset: -1 }) : error
  }
}

/** Signed images are never translated, so the first one that a PBFT member reads gets the check that others get in `SchemaReader`. */
const checkpointCheckOf = <S, C, R>(written: Written<S, C, R>): (state: S) => void => {
  let isDue = written.isSigned
  return (state) => {
    const { known, machine, previous } = written
    const before = isDue && previous !== undefined ? parse(previous).state : null
    const { state: codec } = machine
    assertFits(before, known.own.state, codec, true, () => [encodeSync(codec, state), codec])
    isDue = false
  }
}

export const executorOf = <S, C, R>(
  written: Written<S, C, R>,
  { apart, images, size }: Options
): StateMachine<Versioned<S>, Batch<C>, Results<R>> => {
  const { initial, isSigned, known, machine, schemaTags } = written
  // signed images are equal at all replicas: they have one layout, and no history
  const readUnder: typeof written.readUnder = isSigned ? (_, decode) => decode(imageCodec(machine)) : written.readUnder
  const paging = images && { images, readUnder }
  const own = batched(machine, size, isSigned || images === undefined ? undefined : written, paging)
  const apply = machine.migration ? applyOfStages(machine, own, (stage) => batched(stage, size)) : own.apply
  const [{ minVersion }, outcomes] = [known.own, apart ?? written.outcomes]
  // `apply` may change a state without a check in place, and readers could then not get the earlier one
  const mayAskForVotes = isChecked(machine.state)
  const measure = outcomes.port.hasOwnFilter ? measureOf(machine) : undefined
  const assertFirstCheckpoint = checkpointCheckOf(written)
  const applyTagged = (
    tags: SchemaTags<S, C, R>,
    before: Versioned<S>,
    batch: Batch<C>,
    index: number,
    series: object | undefined,
    sequence: number
  ) => {
    outcomes.guesses.forgetFrom(index)
    const { applied, isGuess, needsVote } = tags.execute(batch, sequence, (marked, keepsBefore) => {
      if (keepsBefore) own.keep?.() // readers may get `before` until the next checkpoint
      return apply(before, marked, index, keepsBefore ? {} : series, sequence)
    })
    if (isGuess) outcomes.guesses.add(index, before)
    if (batch.size > 0) outcomes.lastDisputable = index
    return isGuess || needsVote === true
      ? { ...applied, isGuess, voters: needsVote ? "quorum" as const : undefined }
      : applied
  }
  const digestOf = outcomes.port.release && digesterOf(machine)
  const decide = (
    given: Versioned<S>,
    batch: Batch<C>,
    index?: number,
    series?: object,
    sequence?: number
  ): ReturnType<typeof apply> & Partial<Asked> => {
    const before = beginning(machine, given, batch)
    // a shared log may have no snapshot
    if (before.version < minVersion) executable(machine.name, "the log", () => known.assertMigrations(before.version))
    const execute = (): ReturnType<typeof apply> & Partial<Asked> => {
      const applied = schemaTags === undefined
        ? apply(before, batch, index, series, sequence)
        : applyTagged(schemaTags, before, batch, index ?? 0, series, sequence ?? 0)
      if (digestOf === undefined || batch.size === 0) return applied
      return { ...applied, digest: digestOf(before, applied, index ?? 0, sequence ?? 0) }
    }
    if (batch.size === 0 && apart === undefined) outcomes.confirm(batch, index ?? 0)
    const [at, foreign] = [index ?? 0, schemaTags?.foreignAt(sequence ?? 0) ?? batch.foreign]
    const constructors = foreign?.typesAt?.(before.version)?.constructors
    if (batch.size > 0) written.classGuard.assertExecutable(at, sequence ?? 0, constructors)
    if (!hasOutcome(batch, sequence ?? 0)) return execute()
    const vote = voteAt(sequence ?? 0)
    if (vote === "skipped") {
      return outcomes.execute(at, vote, apart === undefined ? before : undefined, () => {
        const applied = outcomes.executeUnvoted(at, foreign?.lacksClassFilter === true, execute)
        // an execution apart from the replica casts no vote, and only follows a record
        if (!mayAskForVotes || (apart !== undefined && !outcomes.isRecorded(at))) return applied
        const voters = votersFor(machine.name, applied.result, constructors, outcomes.isRecorded(at))
        return voters === undefined ? applied : { ...applied, voters: applied.voters ?? voters }
      })
    }
    if (outcomes.votesOn(vote)) own.keep?.() // readers get `before` until this batch is recorded
    return outcomes.execute(at, vote, apart === undefined ? before : undefined, () => {
      const applied = execute()
      if (applied.state.version > before.version) {
        return { ...applied, ...measureOfMigrated(machine, applied.state, at) }
      }
      const hasOtherClasses = applied.isGuess === true || (constructors?.classEdits.length ?? 0) > 0
      if (hasOtherClasses) return applied
      if (measure !== undefined) return { ...applied, values: measure(before, applied.state, applied.result) }
      return { ...applied, ...applied.digest && voteOf(applied.digest) }
    })
  }
  return {
    ...own,
    apply: fenced((before, batch, index, series, sequence) => {
      const applied = decide(before, batch, index, series, sequence)
      if (applied.digest !== undefined && index !== undefined) outcomes.executed(applied.digest)
      return applied
    }),
    decode: (bytes) => {
      const image = isSigned && known.hasOthers ? ofCheckpoint(() => own.decode(bytes)) : own.decode(bytes)
      known.assertMigrations(image.state.version)
      assertFirstCheckpoint(image.state.state)
      return image
    },
    ...(!isSigned && { renewed: written.renewed }),
    // a later release may lack the migration, and could not apply the whole log
    mayInitialChange: !initial.isFixed || machine.migration !== undefined,
    get initial() {
      return firstOf(written)
    }
  }
}
