/**
 * Visitors come, go and set values at the boards of a site, while sockets, gateways, hosts and the store fail.
 *
 * - A list has each client once, with its true user and a value that it has set there.
 * - After the faults, each list has exactly those who are there, with their latest values.
 * - No list changes when a host without a gateway then stops or dies.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as DurableActors from "../../../durable/DurableActors.js"
import * as Fibers from "../../../edition/Fibers.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { Cluster } from "../Cluster.js"
import { Faults } from "../Faults.js"
import { designOf, drawSetting } from "../joints/setting.js"
import type { Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { stagesOf } from "../stages.js"
import { Site } from "./Site.js"
import { rareEvents as ofVisitors, visitorCount, Visitors } from "./Visitors.js"

const failover = "visitors outlast a host"

export const rareEvents = [...ofVisitors, failover]

/** By this time a gateway has given up the sockets that the faults have left, and an owner their groups. */
const quietMillis = 35_000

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
    const site = new Site({ ...stageOf("site"), allows }, cluster, (node) => faults.onStep(node), visitorCount)
    const visitors = new Visitors(stageOf("visitors"), site.pages, site.ids)
    yield* cluster.start(store, ({ name }) =>
      hosts.includes(name)
        ? DurableActors.layer([site.behaviorOf(name)], options)
        : DurableActors.layerCaller([site.behaviorOf(name)], options))
    yield* site.open
    yield* visitors.open

    const duration = tempo * own.between(15, 40)
    const load = yield* Effect.forkScoped(site.load(duration, 3))
    yield* faults.inject(duration)
    healing.at = observations.now()
    faults.heal()
    observations.tell("the faults have ended")
    yield* Effect.sleep(faults.lateMillis)
    const end = stageOf("end")
    yield* end.eventually("calls end", Effect.as(Fibers.exitOf(load), undefined))
    yield* visitors.settle

    const host = hosts.find((name) => !site.gateways.names.includes(name))
    if (host === undefined || observations.violations.length > 0) return
    yield* Effect.sleep(quietMillis)
    yield* visitors.steadily(lose(end, cluster, host))
    yield* visitors.settle
  })

const lose = ({ count, draws, setting: { options }, tell }: Stage, cluster: Cluster, host: string) =>
  Effect.gen(function*() {
    const node = cluster.nodes.get(host)!
    count(failover)
    tell(`the lists must outlast ${host}`)
    yield* draws.chance(0.5) ? node.kill : Effect.asVoid(node.stop)
    yield* Effect.sleep(2 * options.lostAfter + 8_000)
  })
