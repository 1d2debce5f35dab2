/**
 * Finds the steps that have committed, and runs them one after the other on the plain models of the features.
 *
 * A step has committed if something of it has left its actor, or if a committed step has found its stamp. Other runs of
 * handlers are not judged, because a former owner may read anything.
 */
import type { Finding } from "../Finding.js"
import type { AnyModel } from "./Model.js"
import { describe, type Plan, type Step, textOf } from "./Plan.js"

/** Two committed steps of one actor that follow each other. */
export interface Gap {
  readonly actor: string
  readonly before: Step
  readonly after: Step
}

/** The time of a look from the outside. It must show each step with an earlier proof, and can show none after `last`. */
export interface Window {
  readonly proofs: number
  readonly last: number
}

export interface Proof {
  readonly step: Step
  readonly at: number
  /** The number of the last step that had begun by then. */
  readonly clock: number
}

interface Evidence {
  readonly steps: ReadonlyArray<Step>
  readonly proofs: ReadonlyArray<Proof>
}

export class Replay {
  /** Where the steps differ from the models. They count only when no work is missing, because a proof may be on its way. */
  readonly findings: Array<Finding> = []
  readonly gaps: Array<Gap> = []
  /** The committed steps of all actors, in order. */
  readonly steps: ReadonlyArray<Step>
  private readonly byActor = new Map<string, Array<Step>>()
  private readonly byPlan = new Map<Plan, Array<Step>>()

  constructor(private readonly history: Evidence, models: ReadonlyArray<AnyModel>) {
    const committed = new Set(history.proofs.map(({ step }) => step))
    // a restore forgets the proofs that came during its backup, so the causes of committed steps count once more
    for (const { cause, found } of committed) {
      for (const id of [found, cause]) if (id > 0) committed.add(history.steps[id - 1]!)
    }
    this.steps = [...committed].sort((a, b) => a.id - b.id)
    const stamps = new Map<string, number>()
    for (const step of this.steps) {
      const { actor, deletes } = step.plan
      const before = this.lastOf(actor)
      this.judgePlace(step, stamps.get(actor) ?? 0)
      for (const model of models) model.open(before)
      step.plan.actions.forEach((action, i) => {
        if (action.changes === "deletion") { for (const model of models) model.onDeletion() }
        const seen = step.seen[i] ?? "null"
        const expected = textOf(action.expect?.(step, seen))
        if (seen === expected) return
        const detail = `"${action.text}" gave ${seen}, and the model ${expected}, in step ${step.id}`
        this.findings.push(["a step agrees with the model", `${detail} of ${describe(step.plan)}`])
      })
      for (const model of models) model.close(step, before)
      if (step.outcome === "success" && (deletes || step.plan.stamps)) stamps.set(actor, deletes ? 0 : step.id)
      if (before === undefined) this.byActor.set(actor, [])
      else this.gaps.push({ actor, before, after: step })
      this.byActor.get(actor)!.push(step)
      if (!this.byPlan.has(step.plan)) this.byPlan.set(step.plan, [])
      this.byPlan.get(step.plan)!.push(step)
    }
  }

  private judgePlace(step: Step, stamp: number): void {
    const { cause, found, id, outcome, plan } = step
    const report = (law: string, detail: string) =>
      this.findings.push([law, `step ${id} of ${describe(plan)} ${detail}`])
    // a call whose key has expired may commit again, and then stores its messages again
    const earlier = this.byPlan.get(plan)?.find((other) => other.cause === cause)
    if (earlier !== undefined && !plan.repeats) report("a message takes effect once", `repeats step ${earlier.id}`)
    if (found !== stamp && !this.precedesEdit(step, this.history.steps[stamp - 1])) {
      report("a committed step stays", `has found the stamp ${found} instead of ${stamp}`)
    }
    if (outcome === "crash" || outcome === "running") report("a failed step leaves nothing", "has had an effect")
    for (const other of [found, cause]) {
      if (this.history.steps[other - 1]?.outcome !== "failure") continue
      report("a failed step leaves nothing", `follows from the failed step ${other}`)
    }
  }

  /** An edit gets its number before it is sent. Until somebody has seen it, steps that leave the state alone may come first. */
  private precedesEdit({ found, id, outcome, plan }: Step, edit: Step | undefined): boolean {
    return edit?.plan.way === "edit" && (!plan.stamps || outcome === "failure") &&
      found === this.lastOf(plan.actor)!.found &&
      !this.history.proofs.some(({ clock, step }) => step === edit && clock < id)
  }

  /** The committed steps of a plan that have not failed. With `by`, only those whose message that step has stored. */
  successesOf(plan: Plan, by?: number): ReadonlyArray<Step> {
    return this.byPlan.get(plan)?.filter(({ cause, outcome }) => outcome === "success" && cause === (by ?? cause)) ?? []
  }

  /** The committed step of a plan. For one that repeats, it is the last one. */
  stepOf(plan: Plan): Step | undefined {
    return this.byPlan.get(plan)?.at(-1)
  }

  stepsAt(actor: string): ReadonlyArray<Step> {
    return this.byActor.get(actor) ?? []
  }

  lastOf(actor: string): Step | undefined {
    return this.stepsAt(actor).at(-1)
  }

  /** Returns each step that may have been the last one of an actor during a look. `undefined` stands for none. */
  during(actor: string, { last, proofs }: Window): ReadonlyArray<Step | undefined> {
    const proven = this.history.proofs.slice(0, proofs).filter(({ step }) => step.plan.actor === actor)
    const floor = Math.max(0, ...proven.map(({ step }) => step.id))
    const steps = this.stepsAt(actor).filter(({ id }) => id >= floor && id <= last)
    return floor === 0 ? [undefined, ...steps] : steps
  }

  /** The time at which something of a step first left its actor. */
  provenAt(step: Step): number {
    return this.history.proofs.find((proof) => proof.step === step)?.at ?? Infinity
  }

  /** The time by which a step has taken effect. After its handler has ended, it may still wait for room in the outbox. */
  appliedBy(step: Step): number {
    const next = this.stepsAt(step.plan.actor).find(({ id }) => id > step.id)
    return Math.min(this.provenAt(step), next?.beganAt ?? Infinity)
  }

  wasDeleted(actor: string, { last }: Pick<Window, "last">): boolean {
    return this.stepsAt(actor).some(({ id, outcome, plan }) => id <= last && plan.deletes && outcome === "success")
  }
}
