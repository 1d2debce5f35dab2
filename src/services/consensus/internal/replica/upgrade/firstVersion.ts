/**
 * The version in which a new cluster begins. A node assumes that it is the `minVersion` of its release. The members may
 * have different releases, so the log decides: by its first entry that puts a version in force, or else by the
 * `minVersion` of the release that has proposed its first command.
 *
 * @internal
 */
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { Batch, Versioned } from "../batch.js"
import { known } from "../batchMachine.js"
import { controlOf } from "../controlEntries.js"
import type { Machine } from "../machine.js"
import { converted, isNew } from "./migration.js"
import { machineAt, minVersionOf, stagesOf } from "./stages.js"

/** Returns the state to which an entry is applied. Throws `NodeHalted` if this release lacks the version of the log. */
export const beginning = <S, C, R>(
  machine: Machine<S, C, R>,
  before: Versioned<S>,
  { bytes, foreign, size }: Batch<C>
): Versioned<S> => {
  if (before.revision > 0) return before
  const entry = size === 0 ? controlOf(bytes) : undefined
  if (entry !== undefined && entry._tag !== "Version") return before
  const { isAssumed, ...settled } = before
  if (entry === undefined) {
    const version = foreign?.minVersion ?? minVersionOf(machine)
    if (version > before.version) return raised(machine, settled, version)
    return isAssumed === true ? lowered(machine, settled, version) : before
  }
  const { migrations = [], version } = entry
  if (isAssumed === true) {
    // a migration on disk may add rows to an empty state
    const first = machine.disk === undefined ? version : Math.min(version, ...migrations.map((until) => until - 1))
    if (first < before.version) return lowered(machine, settled, first)
  }
  // the leader has begun after these migrations
  const skipped = stagesOf(machine).findLast(({ until }) =>
    before.version < until && until <= version && migrations.every((named) => until < named)
  )
  return skipped !== undefined && isNew(machine, before) ? raised(machine, settled, skipped.until) : settled
}

const raised = <S, C, R>(machine: Machine<S, C, R>, before: Versioned<S>, version: number): Versioned<S> => ({
  revision: 0,
  version: known(machine, version),
  state: machine.disk === undefined ? converted(machine, before, version) : before.state
})

const lowered = <S, C, R>(machine: Machine<S, C, R>, before: Versioned<S>, version: number): Versioned<S> => {
  if (version >= before.version) return before
  if (version < minVersionOf(machine)) {
    throw new NodeHalted({
      blames: "release",
      detail: `machine ${machine.name}: ${belowMinimum(version, minVersionOf(machine))}`
    })
  }
  return {
    revision: 0,
    version,
    state: machine.disk === undefined ? machineAt(machine, version).initial : before.state
  }
}

export const belowMinimum = (version: number, minVersion: number): string =>
  `these data have version ${version}, and this release has \`minVersion: ${minVersion}\`; first run a release ` +
  `that takes them to version ${minVersion}, and stop it cleanly`
