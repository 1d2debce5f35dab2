/**
 * One cluster of the joints, from its start to its verdict.
 *
 * ```
 * start -> rounds of load, each with one disturbance -> settle -> audits -> inspect -> replay and judge -> stop
 * ```
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { together } from "../../workloads/callers.js"
import { Cluster } from "../Cluster.js"
import type { Finding } from "../Finding.js"
import { minute, type Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { Clients } from "./Clients.js"
import { columns } from "./columns.js"
import { retryDeadLetters, watchStrictLetters } from "./deadLetters.js"
import { type Disturbance, disturbances } from "./Disturbance.js"
import type { Feature, Loss, Part, Run } from "./Feature.js"
import { features } from "./features.js"
import { Fleet } from "./Fleet.js"
import { Handlers } from "./Handlers.js"
import { History } from "./History.js"
import { Lags, slowCommitMillis } from "./Lags.js"
import { Model } from "./Model.js"
import { describe } from "./Plan.js"
import { Replay } from "./Replay.js"
import { Script } from "./Script.js"
import { caller, type Design } from "./setting.js"
import { releaseOf } from "./Specimen.js"
import { judgeQuietReport } from "./troubles.js"
import { Victim } from "./Victim.js"

/** What a trial takes from its seed. */
export interface Frame {
  readonly stageOf: (part: string) => Stage
  readonly healing: { at: number }
  readonly design: Design
  /** The name of a feature that most actions use. */
  readonly focus: string | undefined
  /** Counts a cell of the table of laws as reached. */
  readonly reach: (feature: string, disturbance: Disturbance) => void
}

const storeOf = (stage: Stage, design: Design, lags: Lags): SharedStore => {
  const switches: Record<string, boolean> = {
    "full store": true,
    "slow store": false,
    "failing store": design.storeFails
  }
  return new SharedStore({ ...stage, allows: (feature) => switches[feature] ?? stage.allows(feature) }, lags.of, design)
}

/** The disturbances that can come with another one in a round. Half of the rounds have none. */
const companions = ["deletion", "retry", "retry", "slow commit", undefined, undefined, undefined, undefined] as const

export class Trial {
  readonly run: Run
  private readonly parts: ReadonlyMap<Feature, Part>
  /** The parts of the features that the seed has switched on: each as often as its weight says, and each once. */
  private readonly weighted: ReadonlyArray<Part>
  private readonly active: ReadonlyArray<Part>
  /** The weighted parts of the present round, in which one feature may get half of the draws. */
  private favoured: ReadonlyArray<Part>
  private readonly victim: Victim

  private constructor(private readonly frame: Frame, cluster: Cluster) {
    const { design, focus, stageOf } = frame
    const stage = stageOf("trial")
    const [history, script] = [new History(stage.now), new Script(stageOf("script").draws, design)]
    const lags = new Lags(stageOf("lags"), history)
    const store = design.isReplicated ? undefined : storeOf(stageOf("store"), design, lags)
    const fleet = new Fleet(
      stage,
      history,
      cluster,
      store,
      (number) => releaseOf(number, design, features),
      design.firstRelease
    )
    const clients = new Clients(stageOf("clients"), history, fleet)
    const losses = new Model<Loss, number>("at the end of the step")
    const run = this.run = { stage, design, script, history, fleet, lags, clients, losses }
    this.parts = new Map(features.map((feature) => [feature, feature.begin({ ...run, stage: stageOf(feature.name) })]))
    script.weighted = this.favoured = this.weighted = [...this.parts].flatMap(([{ name, share }, part]) => {
      const { draws } = stageOf(`weight of ${name}`)
      const weight = name === focus ? 8 : draws.chance(share) ? draws.size(1, 5) : 0
      if (weight > 0) stage.used(`joints: ${name}`)
      return Array.from({ length: weight }, () => part)
    })
    this.active = [...new Set(this.weighted)]
    this.victim = new Victim(run, this.active)
  }

  /** Starts a cluster, lets `play` use it, and judges it. */
  static perform(frame: Frame, play: (trial: Trial) => Effect.Effect<void>): Effect.Effect<void> {
    return Effect.scoped(Effect.gen(function*() {
      frame.healing.at = Infinity
      const trial = new Trial(frame, yield* Cluster.make(frame.stageOf("cluster")))
      yield* trial.start
      yield* play(trial)
      yield* trial.finish
    }))
  }

  private readonly start: Effect.Effect<void, never, Scope.Scope> = Effect.gen({ self: this }, function*() {
    const { design, fleet } = this.run
    const handlers = new Handlers(this.run, [...this.parts.values()])
    const additions = [...this.parts].filter(([, part]) => this.active.includes(part))
      .flatMap(([{ name }, part]) => part.attach?.(name === this.frame.focus) ?? [])
    yield* fleet.start((host) => handlers.behaviorAt(host), additions)
    if (design.isStrict) yield* Effect.forkScoped(watchStrictLetters(this.run))
    // a new cluster of Raft begins only when all of its members have answered
    if (design.isReplicated) {
      yield* this.within(
        "nodes start",
        fleet.at(caller, () => Effect.ignore(DurableActors.ready))
      )
    }
  })

  get allParts(): ReadonlyArray<Part> {
    return [...this.parts.values()]
  }

  /** Bounds the time of an effect. It does nothing after a violation. */
  within(law: string, effect: Effect.Effect<unknown>): Effect.Effect<void> {
    return this.run.stage.eventually(law, Effect.as(effect, undefined))
  }

  /** Draws a call of a client, or a look from the outside. A look may race with a step that uses the same feature. */
  drawUse(actor: string): Effect.Effect<unknown> {
    const { clients, design, lags, script, script: { draws } } = this.run
    const part = draws.chance(0.3) ? draws.pick(this.favoured) : undefined
    const look = part?.probe?.(actor)
    if (part === undefined || look === undefined) return clients.call(script.call(actor))
    return design.isRepeated || draws.chance(0.75) ? look : lags.race(look, clients.call(script.using(actor, [part])))
  }

  /** The calls come in bursts at one actor, so that its steps begin while earlier ones are not durable yet. */
  private readonly load: Effect.Effect<void> = Effect.suspend(() => {
    const { design: { actors, tempo }, stage: { draws } } = this.run
    return together(
      Array.from({ length: draws.between(2, 3) }, (_, i) => {
        const actor = draws.chance(0.5) ? this.victim.actor : draws.pick(actors)
        const start = i === 0 ? 0 : draws.between(0, 2 * tempo)
        const [size, spread] = [draws.between(1, 6), draws.size(2, Math.min(tempo >> 1, 500))]
        return Array.from({ length: size }, () => Effect.delay(this.drawUse(actor), start + draws.between(0, spread)))
      }).flat().concat(this.active.flatMap(({ accompany }) => accompany ? [accompany] : []))
    )
  })

  /**
   * Runs a load with one disturbance. Many faults need two, so a second one often comes with it, or right behind it. At the end
   * the victim may read all that it holds, because the next round could overwrite a wrong value before anybody has seen it.
   */
  round(kind: Disturbance): Effect.Effect<void> {
    const { run, run: { design, lags, script, stage: { draws, tell, used } }, victim } = this
    const isRollout = kind === "deploy" || kind === "rollback"
    const round = Effect.gen({ self: this }, function*() {
      // a restore forgets what happens during its backup, so no client and no operator may work then
      const second = kind === "restore" ? undefined : draws.pick(companions)
      const favourite = draws.pick(this.active)
      tell(`a round begins, with: ${kind}${second === undefined ? "" : ` and ${second}`}`)
      used(`joints: ${kind}`)
      script.themes = second === undefined ? [kind] : [kind, second]
      script.weighted = this.favoured = [
        ...this.weighted,
        ...draws.chance(0.5) ? this.weighted.map(() => favourite) : []
      ]
      if (isRollout || draws.chance(0.3)) yield* victim.use
      if (draws.chance(0.08)) yield* victim.stall
      const strike = columns[kind].strike(run, this.load, victim)
      if (second === "slow commit") yield* lags.slowly(4 * slowCommitMillis, strike)
      else if (second === "retry" && kind !== "retry") {
        yield* together([strike, Effect.delay(retryDeadLetters(run), draws.between(0, 2 * design.tempo))])
      } else yield* strike
      if (script.themes.includes("deletion") || draws.chance(isRollout || design.isPatient ? 0.4 : 0.05)) {
        yield* victim.recreate
      }
      if (draws.chance(0.5)) yield* this.inspection(victim.actor)
    })
    return this.within("calls end", round)
  }

  private readonly finish = Effect.gen({ self: this }, function*() {
    const { design, fleet: { cluster }, history, script, stage: { eventually, now, tell } } = this.run
    this.frame.healing.at = now()
    tell("the disturbances have ended")
    for (const plan of script.plans) plan.crashes = 0
    const deletion = design.isPatient ? history.steps.find(({ plan }) => plan.deletes) : undefined
    if (deletion) yield* Effect.sleep(Math.max(0, deletion.beganAt + minute + design.tempo - now()))
    for (const { settle } of this.active) if (settle) yield* settle
    yield* eventually("work ends", this.unfinishedWork)
    yield* together(this.active.flatMap(({ audit }) => audit ? [eventually("the healed cluster answers", audit)] : []))
    // an audit may have seen a step that only a later one can prove
    let isJudged = false
    const verdict = Effect.map(this.inspect, (replay) => {
      this.judge(replay)
      isJudged = true
    })
    yield* this.within("calls end", verdict)
    if (isJudged) yield* judgeQuietReport(this.run)
    for (const calls of this.active.flatMap((part) => part.epilogue?.(this.active) ?? [])) {
      yield* this.within("calls end", Effect.andThen(calls, verdict))
    }
    yield* this.within("nodes stop", together([...cluster.nodes.values()].map((node) => node.stop)))
  })

  /** Lets an actor read all that it holds. The answer proves all earlier steps. */
  private inspection(actor: string): Effect.Effect<void> {
    const plan = Object.assign(this.run.script.plain(actor, "ask"), { stamps: false })
    plan.actions = this.active.flatMap((part) => part.inspect?.(plan) ?? [])
    return this.run.clients.call(plan)
  }

  private readonly inspect: Effect.Effect<Replay> = Effect.suspend(() =>
    Effect.map(
      together(this.run.design.actors.map((actor) => this.inspection(actor))),
      () => new Replay(this.run.history, [this.run.losses, ...this.allParts.flatMap(({ model }) => model ?? [])])
    )
  )

  /**
   * The store comes first, because it is cheaper to ask, and because a send that still waits may be the only proof of
   * its step.
   */
  private readonly unfinishedWork: Effect.Effect<string | undefined> = Effect.gen({ self: this }, function*() {
    const { design, history } = this.run
    yield* retryDeadLetters(this.run)
    const looks = [
      ...this.active.flatMap(({ pending }) => pending ? [pending] : []),
      ...design.actors.map((actor) => this.storedWorkOf(actor))
    ]
    for (const look of looks) {
      const work = yield* look
      if (work !== undefined) return work
    }
    const replay = yield* this.inspect
    // a step may cancel a job that was a dead letter, so only the model of its feature knows whether it must end
    const letters = history.deadLetters.filter(({ isDiscarded, isJob }) => !isJob && !isDiscarded)
    const lost = [...history.calls, ...letters].find(({ plan }) => replay.stepOf(plan) === undefined)
    if (lost !== undefined) return `${describe(lost.plan)} has no step`
    for (const part of this.parts.values()) for (const work of part.missing?.(replay) ?? []) return work
    return undefined
  })

  private storedWorkOf(actor: string): Effect.Effect<string | undefined> {
    const look = this.run.fleet.at(
      caller,
      ({ type }) =>
        Effect.match(Effect.flatMap(DurableActor.ref(type, actor), DurableActors.describe), {
          onFailure: ({ message }) => message,
          onSuccess: ({ deadLetters, isStored, jobs, problems, reminders, sends }) => {
            const results = reminders.items.filter(({ name }) => name.startsWith("result/"))
            const [item] = [...sends.items, ...jobs.items, ...results, ...deadLetters.items]
            return isStored === null ? problems.join("; ") : item && `${actor} has the row ${item.key}: ${item.json}`
          }
        })
    )
    return Effect.map(look, Option.getOrElse(() => "the caller is down"))
  }

  private judge(replay: Replay): void {
    const { history, stage: { violation } } = this.run
    const findings: ReadonlyArray<Finding> = [
      ...replay.findings,
      ...history.checks.flatMap((check) => [...check(replay)]),
      ...[...this.parts.values()].flatMap((part) => [...part.judge?.(replay) ?? []])
    ]
    for (const finding of findings) violation(...finding)
    for (const gap of replay.gaps) {
      const episodes = history.between(gap.before.id, gap.after.id)
      for (const kind of disturbances.filter((one) => columns[one].hasHit(gap, episodes, history))) {
        for (const [{ name }, part] of this.parts) {
          if (this.active.includes(part) && part.isInUse(gap, replay)) this.frame.reach(name, kind)
        }
      }
    }
  }
}
