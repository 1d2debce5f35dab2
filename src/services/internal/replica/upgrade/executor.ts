/**
 * The machine that a protocol runs: it applies batches under the version in force, and records their outcomes.
 *
 * @internal
 */
import type { Conform } from "../../../../codec/conformance/Walk.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { Image, StateMachine } from "../../../../protocols/replication/Types.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { type Batch, executable, type Results, type Versioned } from "../batch.js"
import { batched, imageCodec } from "../batchMachine.js"
import type { Outcomes } from "../outcomes/Outcomes.js"
import { hasOutcome } from "../outcomes/voting.js"
import { voteAt } from "../sequences.js"
import type { PagedImages, ReadUnder } from "../snapshot/pagedImages.js"
import type { StateSize } from "../snapshot/StateSize.js"
import { refusalBy } from "../values/check.js"
import { beginning } from "./firstVersion.js"
import type { InitialState } from "./InitialState.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import type { Layout } from "./layout.js"
import { applyOfStages } from "./stagedCodecs.js"
import { machineAt } from "./stages.js"

/** What the data of a node have recorded about their machine. */
interface Written<S, C, R> extends Layout {
  readonly machine: Machine<S, C, R>
  readonly known: KnownSchemas<S, C, R>
  readonly initial: InitialState<Versioned<S>>
  readonly isSigned: boolean
  readonly readUnder: ReadUnder<Image<Versioned<S>, Results<R>>>
  readonly asJournaled: (batch: Batch<C>, at: Versioned<S>) => Batch<C>
  readonly narrowerMembers: (version: number) => ReadonlyArray<Conform>
}

interface Options {
  readonly size?: StateSize
  /** Set if snapshots may be in pages. */
  readonly images?: PagedImages
  /** Set for an execution apart from the replica, whose states no caller sees. */
  readonly apart?: Outcomes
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

/**
 * A signed batch does not name the Schema that checks it. If it has no vote, it was proposed while all members had one Schema, which
 * may be the narrower one that they have now. They have then failed a command that this node executes. Up to f members may lie.
 */
const assertStorable = <S, C, R>(written: Written<S, C, R>, before: Versioned<S>, after: Versioned<S>): void => {
  const misfits = written.narrowerMembers(before.version)
    .flatMap((check) => refusalBy(check, after.state, before.state) ?? [])
  if (misfits.length <= (written.outcomes.port.signers?.faults ?? 0)) return
  throw new NodeHalted({
    detail:
      `machine ${written.machine.name}: a command that this node has missed gives a state that the other members ` +
      `cannot store (${misfits[0]?.message}). Start it with their release, let it catch up, and deploy again`
  })
}

export const executorOf = <S, C, R>(
  written: Written<S, C, R>,
  { apart, images, size }: Options
): StateMachine<Versioned<S>, Batch<C>, Results<R>> => {
  const { initial, isSigned, known, machine } = written
  // signed images are equal at all replicas: they have one layout, and no history
  const readUnder: typeof written.readUnder = isSigned ? (_, decode) => decode(imageCodec(machine)) : written.readUnder
  const paging = images && { images, readUnder }
  const own = batched(machine, size, isSigned || images === undefined ? undefined : written, paging)
  const apply = machine.migration ? applyOfStages(machine, own, (stage) => batched(stage, size)) : own.apply
  const [{ minVersion }, outcomes] = [known.own, apart ?? written.outcomes]
  return {
    ...own,
    apply: (given, batch, index, series, sequence) => {
      const before = beginning(machine, given, batch)
      // a shared log may have no snapshot
      if (before.version < minVersion) executable(machine.name, "the log", () => known.assertMigrations(before.version))
      const vote = voteAt(sequence ?? 0)
      const checked = isSigned && batch.size > 0 && vote !== "required" ? written.asJournaled(batch, before) : batch
      const execute = () => apply(before, checked, index, series, sequence)
      if (batch.size === 0 && apart === undefined) outcomes.confirm(batch, index ?? 0)
      if (!hasOutcome(batch, sequence ?? 0)) return execute()
      if (vote === "skipped") {
        const applied = outcomes.executeUnvoted(index ?? 0, batch.foreign?.lacksClassFilter === true, execute)
        if (isSigned) assertStorable(written, before, applied.state)
        return applied
      }
      if (outcomes.votesOn(vote)) own.keep?.() // readers get `before` until this batch is recorded
      return outcomes.execute(index ?? 0, vote, apart === undefined ? before : undefined, execute)
    },
    decode: (bytes) => {
      const image = own.decode(bytes)
      known.assertMigrations(image.state.version)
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
