/**
 * The digest of an outcome (`Outcomes.ts`). Its low 32 bits cover the failed commands and the verdicts on keys. The higher ones cover
 * the instances of the classes that contain a filter of the application (`codec/conformance/classValues.ts`), or the whole
 * state after a migration. A release whose classes differ
 * from those of the batch would count other values, so it leaves these bits empty, and they are then not compared.
 *
 * @internal
 */
import { hasFilteredClass } from "../../../../codec/conformance/classValues.js"
import { valueChangeOf } from "../../../../codec/conformance/conformance.js"
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { nothing } from "../../../../codec/conformance/Walk.js"
import type { Codec } from "../../../../network/Codec.js"
import { type Results, Thrown, type Versioned } from "../batch.js"
import type { Machine } from "../machine.js"
import { describe } from "../upgrade/otherSchema.js"
import { machineAt, stagesOf } from "../upgrade/stages.js"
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

const allOf = <S, C, R>(machine: Machine<S, C, R>) => [machine, ...stagesOf(machine).map((stage) => stage.machine)]

/** True if a class in the state or the result has a filter of the application. */
export const hasClassValues = <S, C, R>(machine: Machine<S, C, R>): boolean =>
  allOf(machine).some(({ result, state }) => hasFilteredClass(state) || hasFilteredClass(result))

export const withoutValues = (digest: number): number => digest % low

/** A later release may migrate to another Schema, and so get other values from the same state. */
export const schemaHashOf = <S>(state: Codec<S>): number => weightOf(describe(state))

/** Measures the whole state after a migration, because the code of two migrations cannot be compared. */
export const measureOfMigrated = <S, C, R>(machine: Machine<S, C, R>, { state, version }: Versioned<S>) => {
  const codec = machineAt(machine, version).state
  const sum = valueChangeOf(codec, state, nothing, true)
  return { values: sum === undefined ? undefined : mixed(1, sum), schema: schemaHashOf(codec) }
}

type Measure<S, R> = (before: Versioned<S>, after: Versioned<S>, results: Results<R>) => number | undefined

/** Returns the function that measures the values of a batch. A release may return other results, so of those it only counts which have any. */
export const measureOf = <S, C, R>(machine: Machine<S, C, R>): Measure<S, R> | undefined => {
  if (!hasClassValues(machine)) return undefined
  const isInResults = allOf(machine).some(({ result }) => hasFilteredClass(result))
  return (before, after, { results }) => {
    const stage = machineAt(machine, after.version)
    if (isInResults && stage !== machine) return undefined // its results are converted already
    const change = valueChangeOf(stage.state, after.state, before.state)
    const hasValues = (one: R | Thrown) => !(one instanceof Thrown) && valueChangeOf(machine.result, one, nothing) !== 0
    if (change === undefined) return undefined
    return results.reduce<number>(
      (hash, one, i) => isInResults && hasValues(one) ? mixed(hash, i + 1) : hash,
      mixed(1, change)
    )
  }
}
