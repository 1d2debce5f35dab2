/**
 * The digest of an outcome (`Outcomes.ts`). Its low 32 bits cover the failed commands and the verdicts on keys. The higher ones cover
 * the instances of the classes that contain a filter of the application (`network/codec/conformance/classValues.ts`), or the whole state
 * after a migration. A release whose classes differ from those of the batch would count other values, so it leaves these bits
 * empty, and they are then not compared. In a machine without such classes they cover the results and the change of the state
 * (`batchDigests.ts`).
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { hasFilteredClass } from "../../../../../network/codec/conformance/classValues.js"
import { valueChangeOf } from "../../../../../network/codec/conformance/conformance.js"
import { weightOf } from "../../../../../network/codec/conformance/keyLosses.js"
import { nothing } from "../../../../../network/codec/conformance/Walk.js"
import { type Results, Thrown, type Versioned } from "../batch.js"
import { lenientDigestOf } from "../divergence/digest.js"
import type { Machine } from "../machine.js"
import { describe } from "../upgrade/otherSchema.js"
import { machineAt, machinesOf, stageAt } from "../upgrade/stages.js"
import { mixed, type Verdicts } from "./verdicts.js"

const [low, high] = [2 ** 32, 2 ** 21]

export const digestOf = (
  failed: ReadonlyArray<number>,
  { classKeys = 0, lost }: Verdicts,
  values: number | undefined
): number => {
  const ofLost = lost === 0 ? 0 : mixed(1 << 30, lost)
  const ofKeys = classKeys === 0 ? ofLost : mixed(mixed(ofLost, 1 << 29), classKeys)
  const ofValues = values === undefined ? 0 : 1 + values % (high - 1)
  return failed.reduce((hash, position) => mixed(hash, position + 1), ofKeys) + low * ofValues
}

export const agree = (one: number, other: number): boolean =>
  one === other || (one % low === other % low && Math.min(one, other) < low)

/** True if a class in the state or the result has a filter of the application. */
export const hasClassValues = <S, C, R>(machine: Machine<S, C, R>): boolean =>
  machinesOf(machine).some(({ result, state }) => hasFilteredClass(state) || hasFilteredClass(result))

export const withoutValues = (digest: number): number => digest % low

/**
 * Identifies the layout of the state in a version. A later release may migrate to another one, and so get other values from the same
 * state. A codec without a description may change with each version.
 */
export const schemaHashOf = <S, C, R>(machine: Machine<S, C, R>, version: number): number =>
  weightOf(describe(machineAt(machine, version).state) ?? (stageAt(machine, version)?.step.from ?? machine).version)

/** The digest by which replicas are compared, so it covers the order of maps too. */
const hashOf = <S>(codec: Codec<S>, value: S): number => {
  const steps = lenientDigestOf(codec, value)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return weightOf(step.value.toString())
  }
}

/** Measures the whole state after the migration at `index`, because the code of two migrations cannot be compared. */
export const measureOfMigrated = <S, C, R>(
  machine: Machine<S, C, R>,
  { state, version }: Versioned<S>,
  index: number
): { readonly values: number | undefined; readonly schema: number; readonly isCopied?: boolean } => {
  const schema = schemaHashOf(machine, version)
  if (machine.disk === undefined) {
    return { values: mixed(1, hashOf(machineAt(machine, version).state, state)), schema }
  }
  const noted = machine.disk.migrated(state, index)
  return { values: noted && mixed(1, weightOf(noted.digest)), schema, isCopied: noted?.isCopied === true }
}

type Measure<S, R> = (before: Versioned<S>, after: Versioned<S>, results: Results<R>) => number | undefined

/** Returns the function that measures the values of a batch. A release may return other results, so of those it only counts which have any. */
export const measureOf = <S, C, R>(machine: Machine<S, C, R>): Measure<S, R> | undefined => {
  if (!hasClassValues(machine)) return undefined
  const isInResults = machinesOf(machine).some(({ result }) => hasFilteredClass(result))
  return (before, after, { results }) => {
    const stage = machineAt(machine, after.version)
    if (isInResults && stage !== machine) return undefined // its results are converted already
    const change = valueChangeOf(stage.state, after.state, before.state)
    const hasValues = (one: R | Thrown) => !(one instanceof Thrown) && valueChangeOf(machine.result, one, nothing) !== 0
    return results.reduce<number>(
      (hash, one, i) => isInResults && hasValues(one) ? mixed(hash, i + 1) : hash,
      mixed(1, change)
    )
  }
}
