/**
 * The plans of the steps. A message carries only the number of its plan, and the handler performs the actions of that plan.
 *
 * The replay must be able to tell which steps have committed. Most steps therefore stamp the state with their number, and
 * the next step reports what it has found. A step may leave the state alone, or delete it, only if an answer or a send will
 * prove its commit.
 */
import type { Draws } from "../../Draws.js"
import type { Disturbance } from "./Disturbance.js"
import { type Action, type Plan, wait, type Way } from "./Plan.js"
import type { Design } from "./setting.js"

/** A feature, as the script draws from it. */
export interface Source {
  /** Changes the plan of a client's call before its actions are drawn. */
  readonly prepare?: (plan: Plan) => void
  /** Draws some actions for a step. */
  readonly draw?: (plan: Plan) => ReadonlyArray<Action>
}

export const deletion: Action = { text: "delete", changes: "deletion", perform: ({ self }) => self.delete() }

const maxDepth = 2

const depthOf = ({ parent }: Plan): number => parent === undefined ? 0 : depthOf(parent) + 1

export class Script {
  readonly plans: Array<Plan> = []
  /** The disturbances of the present round. The plans themselves bring about deletions and dead letters. */
  themes: ReadonlyArray<Disturbance> = []
  /** The features that the seed has switched on, each as often as its weight says. */
  weighted: ReadonlyArray<Source> = []

  constructor(readonly draws: Draws, private readonly design: Design) {}

  /** Returns a plan that only stamps the state. */
  plain(actor: string, way: Way, parent?: Plan): Plan {
    const flags = { deletes: false, fails: false, isBroken: false, isInPlace: false, mayDie: false, repeats: false }
    const id = this.plans.length
    const plan: Plan = { ...flags, id, actor, way, parent, actions: [], stamps: true, crashes: 0, key: undefined }
    this.plans.push(plan)
    return plan
  }

  /** Draws the call of a client. */
  call(actor: string): Plan {
    const plan = this.plain(actor, this.draws.pick(["ask", "ask", "ask", "ask", "execute", "tell"]))
    for (const part of new Set(this.weighted)) part.prepare?.(plan)
    return this.fill(plan, this.draws.between(1, 5))
  }

  /** Draws a call that uses each of these features once, and that neither fails nor deletes. */
  using(actor: string, sources: ReadonlyArray<Source>): Plan {
    const plan = this.plain(actor, "ask")
    plan.actions = sources.flatMap((source) => source.draw?.(plan) ?? [])
    return plan
  }

  /** Returns a call that only deletes its actor. */
  deleting(actor: string): Plan {
    return Object.assign(this.plain(actor, "ask"), { actions: [deletion], deletes: true })
  }

  /** Draws a message that a step causes. */
  child(parent: Plan, actor: string, way: Way): Plan {
    const plan = this.plain(actor, way, parent)
    // such a message comes at no fixed time, so it must not change the answers of a script that runs twice
    return this.design.isRepeated || depthOf(plan) > maxDepth ? plan : this.fill(plan, this.draws.between(0, 2))
  }

  /** Draws a part of a transaction. With `isHeard`, its caller is certain to get the answer. */
  part(actor: string, parent: Plan | undefined, isHeard: boolean): Plan {
    const plan = this.plain(actor, "part", parent)
    return depthOf(plan) > maxDepth ? plan : this.fill(plan, this.draws.between(0, 3), isHeard)
  }

  /** Draws a request that only reads. */
  reading(actor: string, way: Way): Plan {
    const plan = this.plain(actor, way)
    plan.actions = this.actionsOf(plan, 4).filter(({ changes }) => changes === undefined)
    plan.stamps = false
    return plan
  }

  /**
   * Draws a number of crashes that outlasts the supervision. It is finite for a message that makes no dead letter to repair: a
   * send or a result with strict order, and a reminder or a result with the default supervision.
   */
  lastingCrashes(way: Way): number {
    const { attempts, isStrict } = this.design
    const isKept = (isStrict && (way === "send" || way === "job")) ||
      (attempts === 5 && (way === "reminder" || way === "job"))
    return isKept ? attempts + this.draws.between(0, 2) : Infinity
  }

  private actionsOf(plan: Plan, count: number): ReadonlyArray<Action> {
    return Array.from({ length: count }, () => this.draws.pick(this.weighted).draw?.(plan) ?? []).flat()
  }

  private fill(plan: Plan, count: number, isHeard = plan.way === "ask"): Plan {
    const { design, draws, themes } = this
    const { actions, way } = plan
    const isAnswered = way === "ask" || way === "nested" || way === "part"
    const onlyReads = isAnswered && draws.chance(0.25)
    const insert = (action: Action) => actions.splice(draws.between(0, actions.length), 0, action)
    const has = (change: Action["changes"]) => actions.some(({ changes }) => changes === change)
    for (const action of this.actionsOf(plan, count)) {
      if (!onlyReads || action.changes === undefined) actions.push(action)
    }
    if (draws.chance(0.08)) insert(wait(draws.size(1, design.tempo)))
    // the job that makes a nested call may be cancelled before it gets the answer
    const isProven = isHeard || has("send")
    plan.deletes = isProven && !onlyReads && draws.chance(themes.includes("deletion") ? 0.2 : 0.02)
    if (plan.deletes) insert(deletion)
    plan.stamps = !onlyReads && (has("state") || !isProven || draws.chance(0.5))
    plan.isInPlace = draws.chance(0.5)
    plan.fails = isAnswered && draws.chance(0.08)
    // a nested call that changes nothing keeps no key, so it runs again with its caller
    plan.repeats = way === "nested" && (onlyReads || plan.fails)
    const isAwaited = isAnswered || way === "execute"
    const usually = way === "reminder" || way === "job" ? 0.12 : 0.04
    if ((isAwaited || !design.isRepeated) && draws.chance(themes.includes("retry") ? 0.25 : usually)) {
      plan.crashes = isAwaited ? 1 : draws.pick([1, this.lastingCrashes(way)])
      plan.mayDie = !isAwaited
    }
    return plan
  }
}
