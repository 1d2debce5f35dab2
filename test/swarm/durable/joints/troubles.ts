/** What is stuck stays visible: the report that `synod admin status` shows has each stuck actor and waiting send, and no other. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { troublesOf } from "../../../../src/cluster/contract/actors/troubles.js"
import { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import { overview } from "../../../../src/durable/actors/internal/operations/overview.js"
import { together } from "../../workloads/callers.js"
import type { Run } from "./Feature.js"
import { sendAction } from "./features/sends.js"
import { describe, type Plan, wait } from "./Plan.js"
import { caller } from "./setting.js"

/** A stuck actor is reported after 3 seconds, and a send 10 seconds after the heartbeat at which its host has first seen it. */
const reportedMillis = 11_500
/** The tolerance of an age, which a host takes a little later than the judge. */
const lagMillis = 1_000

/** Returns undefined unless each host that owns a partition has reported. */
const report = ({ fleet }: Run) =>
  Effect.map(fleet.at(caller, () => Effect.flatMap(DurableActors, overview)), (found) => {
    const reports = Option.getOrUndefined(found)?.hosts.filter(({ partitions }) => partitions > 0).map((h) => h.report)
    return reports?.length && reports.every((one) => one !== null) ? troublesOf(reports) : undefined
  })

/** The longest time for which a trouble may stay listed after its cause has gone, with a margin. */
const lingerMillis = 85_000

/** Call it when all work has ended, and each actor has just answered. */
export const judgeQuietReport = (run: Run): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { now, setting: { tempo }, violation } = run.stage
    for (const deadline = now() + lingerMillis;; yield* Effect.sleep(3 * tempo)) {
      const troubles = yield* report(run)
      const listed = troubles && [troubles.stuck, troubles.slow, troubles.paused, troubles.sends]
        .flatMap(({ items }) => items.map((item) => JSON.stringify(item)))
      if (listed?.length === 0) return
      // These may end later than their causes: a declined reminder that was cancelled, a trouble of the last owner, and an
      // `onWake` that has failed, because it runs again only after five seconds.
      const mayEnd = listed?.every((item) => /was declined|as last seen before|onWake has failed/.test(item)) ?? true
      if (!mayEnd || now() > deadline) {
        return violation("a healthy cluster reports nothing", listed?.join() ?? "no report")
      }
    }
  })

/** One actor hangs, keeps crashing, or has a strict send that keeps crashing. The report must show that, and nothing else. */
export const getStuck = (run: Run): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { clients, design: { actors, isStrict, tempo }, history, script, stage: { count, draws, now } } = run
    const [actor, other] = draws.shuffled(actors) as [string, string] // a run has at least two
    const sending = (from: string, length: number) => {
      const plan = script.plain(from, "ask")
      const sends = Array.from({ length }, () => script.plain(actor, "send", plan))
      plan.actions = sends.map(sendAction)
      return { call: clients.call(plan), sends }
    }
    const firstStepOf = (plan: Plan) => history.steps.find((step) => step.plan === plan)
    yield* together(actors.map((one) => clients.call(script.plain(one, "ask"))))
    // the hosts divide the partitions meanwhile, and a move would begin the ages again
    yield* Effect.sleep(8 * tempo)
    const kind = isStrict ? "a strict send that keeps crashing" : draws.pick(["a hang", "crashes"])
    const { call, sends } = sending(other, kind === "crashes" ? 0 : 2)
    const culprit = isStrict ? sends[0]! : script.plain(actor, "ask")
    if (kind === "a hang") culprit.actions.push(wait(reportedMillis + 4 * lagMillis))
    else culprit.crashes = Infinity
    const serveOthers = Effect.gen(function*() {
      const own = sending(actor, 1)
      yield* Effect.delay(own.call, 2 * tempo)
      yield* Effect.sleep(2 * tempo)
      const [send] = own.sends
      if (firstStepOf(send!) === undefined) run.stage.violation("strict order holds back one sender", describe(send!))
    })
    const watch = Effect.gen(function*() {
      yield* Effect.delay(call, lagMillis)
      yield* together([Effect.sleep(reportedMillis), isStrict ? serveOthers : Effect.void])
      const age = now() - (firstStepOf(culprit)?.beganAt ?? now())
      yield* judgeReport(run, { actor, age, sender: other, sends: sends.length })
      count(`a report shows ${kind}`)
      culprit.crashes = 0
    })
    yield* together([watch, isStrict ? Effect.void : clients.call(culprit)])
    for (const plan of sends) history.calls.push({ plan, answer: undefined })
  })

export const rareEvents = ["a hang", "crashes", "a strict send that keeps crashing"].map((one) =>
  `a report shows ${one}`
)

interface Expected {
  readonly actor: string
  /** The milliseconds since the first attempt. */
  readonly age: number
  readonly sender: string
  readonly sends: number
}

const judgeReport = (run: Run, expected: Expected): Effect.Effect<void> =>
  Effect.map(report(run), (troubles) => {
    const { actor, age, sender } = expected
    const [stuck, sends] = [troubles?.stuck.items ?? [], troubles?.sends.items ?? []]
    const fail = (law: string) => run.stage.violation(law, `${JSON.stringify({ expected, stuck, sends })}`)
    if (!stuck.some(({ id, seconds }) => id === actor && Math.abs(1_000 * seconds - age) <= lagMillis)) {
      fail("a stuck actor is reported with its age")
    }
    if (stuck.some(({ id }) => id !== actor)) fail("a healthy actor is not reported")
    const [first, ...behind] = sends
    const areRight = sends.length === expected.sends &&
      sends.every(({ from, seconds, to }) => from.id === sender && to.id === actor && seconds >= 10) &&
      (first === undefined || (run.design.isStrict ? /a planted crash/ : /mailbox/).test(first.reason)) &&
      behind.every(({ reason }) => reason.includes("behind an earlier send"))
    if (!areRight) fail("a waiting send is reported with its reason")
  })
