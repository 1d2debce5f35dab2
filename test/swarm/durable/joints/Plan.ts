/** A plan is the list of actions that a message asks for, and a step is one run of a handler for it. */
import * as Effect from "effect/Effect"
import type { Tagged } from "../../../../src/actor/Actor.js"
import type { SelfWith } from "../../../../src/actor/declare/internal/types.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Perform, Release, Rows, State } from "./Specimen.js"

/**
 * How the message of a plan reaches its actor. A `nested` call comes from a handler or a job, and a `part` from a transaction.
 * An `edit` is a state that an operator sets.
 */
export type Way =
  | "ask"
  | "execute"
  | "tell"
  | "view"
  | "nested"
  | "part"
  | "send"
  | "reminder"
  | "job"
  | "wake"
  | "edit"

/** A bad end of a step, after all of its actions. For `oversize`, one of them must write too much. */
export type Mishap = "throw" | "die" | "failure" | "oversize" | "hang"

export interface Action {
  readonly text: string
  /** What it changes. A `send` is certain to arrive, and so proves that its step has committed. */
  readonly changes?: "state" | "send" | "deletion" | "other"
  /** The reminder or the job that it cancels or replaces, as in `Plan.scheduledAs`. */
  readonly withdraws?: string | undefined
  /** Runs in the handler. It returns its result, or an Effect of it. */
  readonly perform: (context: Context) => unknown
  /** Runs in the replay. It changes the model, and returns the result that `perform` must have had. */
  readonly expect?: (step: Step, seen: string) => unknown
}

export interface Plan {
  readonly id: number
  readonly actor: string
  readonly way: Way
  readonly parent: Plan | undefined
  actions: Array<Action>
  stamps: boolean
  deletes: boolean
  /** Whether the handler changes the object that it was given, instead of a copy. */
  isInPlace: boolean
  /** Whether the handler ends with its declared failure, after all of its actions. */
  fails: boolean
  /** Whether it may commit more than once. */
  repeats: boolean
  /** How many more of its steps crash, after all of their actions. */
  crashes: number
  /** Its first steps end in this way. */
  mishap?: { readonly kind: Mishap; readonly runs: number }
  /** Whether its handler ignores an interruption. */
  isStubborn?: boolean
  /** Whether a feature makes it fail in a way of its own, until the operator has seen its dead letter. */
  isBroken: boolean
  /** Whether it was drawn with crashes or as broken. */
  mayDie: boolean
  /** For a reminder or the result of a named job: its name, and how a step of the same actor can cancel or replace it. */
  scheduledAs?: { readonly name: string; readonly withdrawal: (by: Plan) => Action }
  key: { readonly key: string; readonly caller: string | undefined } | undefined
}

export const describe = ({ actions, actor, fails, id, key, way }: Plan): string =>
  `plan ${id} (${way}${key ? " with a key" : ""} to ${actor}: ${
    [...actions.map(({ text }) => text), ...fails ? ["fail"] : []].join(", ")
  })`

/** One run of a handler. Only the replay knows whether it has committed. */
export interface Step {
  /** Steps are numbered from 1 as they begin. That is also the order of the committed steps of one actor. */
  readonly id: number
  readonly plan: Plan
  /** The number of the last step that has stamped the state which this one found, or 0 for the initial state. */
  readonly found: number
  /** The number of the step that has stored its message, or 0. */
  readonly cause: number
  /** A text that its message carries. */
  readonly detail: string | undefined
  readonly process: Process
  /** The same object for all steps between a wake and a sleep. */
  readonly activation: object
  readonly release: number
  readonly mishap: Mishap | undefined
  readonly beganAt: number
  endedAt: number
  /** The results of its actions, as JSON. */
  readonly seen: Array<string>
  outcome: "running" | "success" | "failure" | "crash"
}

export interface Host {
  readonly process: Process
  readonly release: Release
}

/** What an action gets from its handler. It may change `state`. */
export interface Context extends Host {
  readonly self: SelfWith<Perform, number, Tagged, Rows>
  readonly state: State
  readonly step: Step
}

/** The stamp that the next step of its actor must find. */
export const stampAfter = (step: Step | undefined): number =>
  step?.outcome !== "success" ? step?.found ?? 0 : step.plan.deletes ? 0 : step.plan.stamps ? step.id : step.found

export const wait = (millis: number): Action => ({ text: `wait ${millis} ms`, perform: () => Effect.sleep(millis) })

export const textOf = (result: unknown): string => JSON.stringify(result ?? null)
