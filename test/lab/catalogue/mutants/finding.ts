/**
 * How the checker finds a planted bug of the catalogue: the shortest way to a state where a claim that must always hold
 * does not.
 */
import { expect } from "@effect/vitest"
import type { Vocabulary } from "synod/core/Protocol"
import * as Catalog from "synod/lab/catalogue/Catalog"
import { check, checkSystem, type Report } from "synod/lab/checker/Checker"
import type { ActionModel } from "synod/lab/model/ActionModel"
import type { Property } from "synod/lab/model/Property"
import { isLiveness } from "synod/lab/model/Property"
import type { SystemModel } from "synod/lab/model/SystemModel"
import { replay } from "./replay.js"

interface Step<S> {
  readonly event: string | undefined
  readonly state: S
}

export interface Finding {
  /** What is violated at the end of the trace; a handler that throws violates `HandlersAreTotal`. */
  readonly violates: ReadonlyArray<string>
  readonly steps: number
  /** For an infinite run: the step at which its cycle begins. */
  readonly loop?: number | undefined
  /** Distinct states that the search visited. */
  readonly states: number
  /** The events of the trace. */
  readonly events: ReadonlyArray<string>
}

type Always<S> = { readonly name: string; readonly holds: (state: S) => boolean }

export const always = <S, R>(properties: ReadonlyArray<Property<S, R>>): ReadonlyArray<Always<S>> =>
  properties.flatMap((one) => one.kind === "always" ? [one] : [])

/** All claims that must always hold as one, so that the search ends at the first that does not. */
export const asOne = <S>(claims: ReadonlyArray<Always<S>>) => ({
  name: "all",
  kind: "always" as const,
  holds: (state: S) => claims.every(({ holds }) => holds(state))
})

interface Searched<S> {
  readonly distinctStates: number
  readonly properties: ReadonlyArray<{ readonly trace?: ReadonlyArray<Step<S>> | undefined }>
  readonly failure?: { readonly trace: ReadonlyArray<Step<S>> } | undefined
}

const namesOf = (steps: ReadonlyArray<Step<unknown>>): ReadonlyArray<string> =>
  steps.flatMap(({ event }) => event ?? [])

const findingOf = <S>(
  claims: ReadonlyArray<Always<S>>,
  { distinctStates, failure, properties }: Searched<S>
): Finding => {
  const trace = properties[0]?.trace
  const violates = trace === undefined
    ? failure === undefined ? [] : ["HandlersAreTotal"]
    : claims.filter(({ holds }) => !holds(trace.at(-1)!.state)).map(({ name }) => name)
  const steps = trace ?? failure?.trace ?? []
  return { violates, steps: steps.length - 1, states: distinctStates, events: namesOf(steps) }
}

/**
 * Searches breadth first within the bounds that the catalogue has for the bug, and requires that the trace of a system
 * is a run of every definition of it.
 */
export const find = (entry: Catalog.Entry, mutant: string): Finding =>
  Catalog.build(
    entry,
    { mutant },
    {
      actions: (model) => {
        const claims = always(model.properties)
        const found = findingOf(claims, check(claimingOne(model, asOne(claims)), { exhaustive: false }))
        const properties = model.properties.filter((one) => isLiveness(one))
        return found.violates.length > 0 || properties.length === 0 ? found : lassoIn(check({ ...model, properties }))
      },
      system: (model) => {
        const claims = always(model.properties)
        if (claims.length === 0) return lassoOf(model)
        const searched = { ...model, properties: [asOne(claims)] }
        const report = checkSystem(searched, { exhaustive: false })
        const trace = report.properties[0]?.trace
        if (trace !== undefined) expect(replay(searched, trace).length).toBe(trace.length - 1)
        const isSafe = trace === undefined && report.failure === undefined
        return isSafe && model.properties.some((one) => isLiveness(one)) ? lassoOf(model) : findingOf(claims, report)
      }
    }
  )

/** The infinite run, if nothing else is violated: something that must eventually happen never does. */
const lassoOf = <P extends Vocabulary, H>(model: SystemModel<P, H>): Finding => {
  const report = checkSystem({ ...model, properties: model.properties.filter((one) => isLiveness(one)) })
  const trace = report.properties.find(({ verdict }) => verdict === "violated")?.trace ?? []
  expect(replay(model, trace).length).toBe(trace.length - 1)
  return lassoIn(report)
}

const lassoIn = <S>({ distinctStates, properties }: Report<S>): Finding => {
  const violated = properties.filter(({ verdict }) => verdict === "violated")
  const [first] = violated
  const trace = first?.trace ?? []
  return {
    violates: violated.map(({ name }) => name),
    steps: trace.length - 1,
    loop: first?.loop,
    states: distinctStates,
    events: namesOf(trace)
  }
}

const claimingOne = <V extends { readonly [name: string]: unknown }>(
  model: ActionModel<V>,
  one: ActionModel<V>["properties"][number]
): ActionModel<V> => ({ ...model, properties: [one] })
