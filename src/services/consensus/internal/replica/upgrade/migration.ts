/**
 * Runs migrations. The entry that puts a version in force names the migrations that its leader knew. Every replica runs
 * them at that entry, or stops if it has others.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { PageLost } from "../../../../../core/Pages.js"
import type { Codec } from "../../../../../network/Codec.js"
import { encodeSync } from "../../../../../network/Codec.js"
import { hasKeyFilter } from "../../../../../network/codec/conformance/keyLosses.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { StorageCorrupt, StorageFailed } from "../../../../../storage/StorageError.js"
import { resultsCodec, type Versioned } from "../batch.js"
import { caught } from "../caught.js"
import type { Control } from "../controlEntries.js"
import type { Machine } from "../machine.js"
import { isJudging } from "../outcomes/verdicts.js"
import type { Stage } from "./stages.js"
import { copyOf, machineAt, stagesOf, stored } from "./stages.js"

type VersionEntry = Extract<Control, { readonly _tag: "Version" }>

/** The stages whose migrations lie between two versions. */
const between = <S, C, R>(machine: Machine<S, C, R>, from: number, to: number): ReadonlyArray<Stage<S, C, R>> =>
  stagesOf(machine).filter(({ until }) => from < until && until <= to)

/** Returns the entry that puts a version in force. */
export const versionEntry = <S, C, R>(machine: Machine<S, C, R>, version: number): VersionEntry => ({
  _tag: "Version",
  version,
  migrations: between(machine, 1, version).map(({ until }) => until)
})

/** The latest conversion of each machine. A rehearsal, a read and the entry share it while no command intervenes. */
const latest = new WeakMap<object, { readonly before: unknown; readonly to: number; readonly after: unknown }>()

/** Whether a state is still that of a new cluster. */
export const isNew = <S, C, R>(machine: Machine<S, C, R>, { revision, state, version }: Versioned<S>): boolean => {
  const stage = machineAt(machine, version)
  return revision === 0 && (machine.disk !== undefined || areEqual(stage.state, state, stage.initial))
}

/** Returns a state in memory as it is after the migrations up to a version. Throws if one of them fails. */
export const converted = <S, C, R>(machine: Machine<S, C, R>, before: Versioned<S>, to: number): S => {
  const known = latest.get(machine)
  const stages = between(machine, before.version, to)
  // a vote lists the keys that the filters refuse, so they must run again
  const mustRun = isJudging() && stages.some(({ next }) => hasKeyFilter(next.state))
  if (known?.to === to && Object.is(known.before, before.state) && !mustRun) return known.after as S
  const from = stages[0]?.step.from
  if (from === undefined) return before.state
  if (isNew(machine, before)) return stages.at(-1)!.next.initial as S
  const { copy, hasBreach } = copyOf(from.state, before.state) // a function that changes its argument does no harm
  let state = copy
  for (const { next, step } of stages) {
    state = stored("state", next.state, step.state(state), hasBreach) // it also shares no page with the earlier state
  }
  latest.set(machine, { before: before.state, to, after: state })
  return state as S // the last migration gives the type of that version
}

/** Returns why the migrations up to a version fail for a state, which does not change. */
export const rehearse = <S, C, R>(machine: Machine<S, C, R>, before: Versioned<S>, to: number): string | undefined => {
  const stages = between(machine, before.version, to)
  try {
    if (machine.disk === undefined) converted(machine, before, to)
    else stages[0]?.step.rehearse?.(before.state, () => stages.forEach(({ step }) => step.state(before.state)))
    return undefined
  } catch (error) {
    caught.report(error, "a migration")
    return `the migration to version ${stages.at(-1)?.until} fails, so version ${before.version} stays in force: ${
      String(error)
    }`
  }
}

/** Returns the state after the entry at `index`. Throws `NodeHalted` if this node cannot do what the others do. */
export const migrated = <S, C, R>(
  machine: Machine<S, C, R>,
  before: Versioned<S>,
  { migrations = [], version }: VersionEntry,
  index: number
): Versioned<S> => {
  if (version <= before.version) return before
  const stages = between(machine, before.version, version)
  const [ordered, own] = [migrations.filter((until) => until > before.version), stages.map(({ until }) => until)]
  const halted = (problem: string) =>
    new NodeHalted({ blames: "release", detail: `machine ${machine.name}: at log index ${index}, ${problem}` })
  if (ordered.join() !== own.join()) {
    throw halted(
      `the members run ${named(ordered)}, and this node has ${named(own)}; start it with the release of the others, ` +
        "or with a blank disk"
    )
  }
  if (stages.length === 0) return { ...before, version }
  try {
    return { ...before, version, state: run(machine, before, stages, version, index) }
  } catch (error) {
    if (error instanceof PageLost || error instanceof StorageCorrupt || error instanceof StorageFailed) throw error
    caught.report(error, "a migration")
    throw halted(`${named(own)} has failed: ${String(error)}; correct the migration, and start every node again`)
  } finally {
    latest.delete(machine)
  }
}

const run = <S, C, R>(
  machine: Machine<S, C, R>,
  before: Versioned<S>,
  stages: ReadonlyArray<Stage<S, C, R>>,
  version: number,
  index: number
): S => {
  if (machine.disk !== undefined) {
    machine.disk.migrate(before.state, index, resultsCodec(machine.result), () => {
      for (const { step } of stages) step.state(before.state)
    })
    return before.state
  }
  return converted(machine, before, version)
}

const areEqual = <A>(codec: Codec<A>, a: A, b: A): boolean =>
  Buffer.compare(encodeSync(codec, a), encodeSync(codec, b)) === 0

const named = (versions: ReadonlyArray<number>): string =>
  versions.length === 0 ? "no migration" : `the migration to version ${versions.join(" and ")}`
