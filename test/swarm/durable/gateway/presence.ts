/**
 * Visitors come, go and set values at the boards of a site, while sockets, gateways, hosts and the store fail.
 *
 * - A list has each client once, with its true user and a value that it has set there.
 * - After the faults, each list has exactly those who are there, with their latest values.
 * - No list changes when the tokens of the pages are then renewed.
 * - No list changes when each host without a gateway stops, dies, pauses or loses the store, or when it returns.
 * - A removed user learns nothing from later than `recheckAfter`. Without faults, its streams and its entry end within two
 *   seconds of a `recheck`. The other users keep their lists, views and events.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { Cluster } from "../Cluster.js"
import { Faults } from "../Faults.js"
import { caller, designOf, drawSetting } from "../joints/setting.js"
import type { Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { stagesOf } from "../stages.js"
import { endLaw, Member, memberStreams, rareEvents as ofMember } from "./Member.js"
import { Site } from "./Site.js"
import { rareEvents as ofVisitors, visitorCount, Visitors } from "./Visitors.js"

const losses = ["stop", "kill", "pause", "cut from the store"] as const

const handover = "visitors outlast the return of a host"

export const rareEvents = [...ofMember, ...ofVisitors, ...losses.map((loss) => `visitors outlast a ${loss}`), handover]

/** By this time a gateway has given up the sockets that the faults have left, and an owner their groups. */
const quietMillis = 35_000

/** The time in which the last tokens expire, and their entries would end. */
const renewalMillis = 8_000

export const presence = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const own = draws.fork("presence")
    const tempo = own.pick([500, 1_000])
    const design = { ...designOf(own), tempo, isReplicated: false, hasBusyHandover: false }
    const drawn = drawSetting(own, design, true, false)
    const hosts = ["a", "b", "c"].slice(0, own.pick([1, 2, 2, 3]))
    const options = { ...drawn.options, timeout: 12 * tempo, sessionLifetime: tempo * own.pick([2, 12]) }
    const setting = { ...drawn, hosts, options }
    observations.used("presence")
    observations.tell(`presence on ${JSON.stringify(setting)}`)

    const healing = { at: Infinity }
    const stageOf = stagesOf(draws, observations, setting, healing)
    const cluster = yield* Cluster.make(stageOf("cluster"))
    const store = new SharedStore(stageOf("store"))
    const faults = new Faults(stageOf("faults"), cluster, store)
    // a page that is limited to HTTP has no presence
    const without = own.chance(0.75) ? ["operator", "HTTP routes"] : ["operator"]
    const allows = (feature: string) => !without.includes(feature) && observations.allows(feature)
    const otherStreams = visitorCount + memberStreams
    const site = new Site({ ...stageOf("site"), allows }, cluster, (node) => faults.onStep(node), otherStreams)
    const visitors = new Visitors(stageOf("visitors"), site.pages, site.ids)
    const member = new Member({ ...stageOf("member"), allows }, cluster, site, visitors)
    yield* cluster.start(store, ({ name }) =>
      hosts.includes(name)
        ? DurableActors.layer([site.behaviorOf(name)], options)
        : DurableActors.layerCaller([site.behaviorOf(name)], options))
    yield* site.open
    yield* visitors.open
    yield* member.open

    const duration = tempo * own.between(15, 40)
    const load = yield* Effect.forkScoped(site.load(duration, 3))
    const removals = yield* Effect.forkScoped(member.duringFaults)
    yield* faults.inject(duration)
    healing.at = observations.now()
    faults.heal()
    const quietAt = healing.at + faults.lateMillis + quietMillis
    // a page that signs in as another user gets another entry
    if (!allows("changing users")) { for (const page of site.pages) page.lastExpiry = quietAt + 1_000 }
    observations.tell("the faults have ended")
    yield* Effect.sleep(faults.lateMillis)
    const end = stageOf("end")
    yield* end.eventually("calls end", Effect.as(Fiber.await(load), undefined))
    yield* visitors.settle

    const spare = hosts.filter((name) => !site.gateways.names.includes(name))
    const disturbances = own.shuffled([member.inCalm, ...spare.map((host) => lose(end, cluster, store, host))])
    const until = (time: number) => Effect.suspend(() => Effect.sleep(Math.max(0, time - observations.now())))
    const phases = [
      until(quietAt),
      visitors.steadily(until(quietAt + renewalMillis)),
      end.eventually(endLaw, Effect.as(Fiber.await(removals), undefined)),
      ...disturbances.map((one) => visitors.steadily(one)),
      visitors.settle,
      site.catchUp
    ]
    for (const phase of phases) if (observations.violations.length === 0) yield* phase
  })

/** Moves the actors of a host to the others, and lets it take its share again. */
const lose = (stage: Stage, cluster: Cluster, store: SharedStore, host: string) =>
  Effect.gen(function*() {
    const { count, draws, tell } = stage
    const [loss, machine] = [draws.pick(losses), cluster.machine(host)]
    count(`visitors outlast a ${loss}`)
    tell(`the lists must outlast a ${loss} of ${host}`)
    if (loss === "kill") machine.kill()
    if (loss === "pause") machine.pause()
    if (loss === "cut from the store") store.cutOff.add(host)
    yield* together([move(stage, cluster), ...loss === "stop" ? [machine.stop()] : []])

    const epochs = store.epochs.join()
    tell(`the lists must outlast the return of ${host}`)
    store.cutOff.delete(host)
    machine.resume()
    cluster.revive(host)
    yield* move(stage, cluster)
    if (store.epochs.join() !== epochs) count(handover)
  })

/** Waits while actors move. One gateway may pause, so that the new owner answers the other before it has heard of both. */
const move = ({ after, draws, setting: { options: { lostAfter } } }: Stage, cluster: Cluster): Effect.Effect<void> =>
  Effect.suspend(() => {
    const machine = cluster.machine(caller)
    if (draws.chance(0.7)) {
      after(draws.pick([0, draws.between(0, 1.5 * lostAfter)]), () => {
        machine.pause()
        after(draws.between(2_000, 3_000), () => machine.resume())
      })
    }
    return Effect.sleep(2 * lostAfter + 8_000)
  })
