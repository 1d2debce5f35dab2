/** One fault of a machine on a healthy cluster. Unlike the faults of the storm, it has a bound on the harm that it does. */
import * as Effect from "effect/Effect"
import { together } from "../workloads/callers.js"
import type { Clients } from "./Clients.js"
import type { Cluster } from "./Cluster.js"
import type { Probes } from "./Probes.js"
import { day, hour, type Incident, minute, type Stage } from "./Setting.js"
import type { SharedStore } from "./SharedStore.js"

export interface Scene {
  readonly stage: Stage
  readonly cluster: Cluster
  readonly store: SharedStore
  readonly clients: Clients
  readonly probes: Probes
}

/** The others take over soon after `lostAfter`. */
const loseHost = ({ cluster, probes, stage: { after, draws, setting: { hosts, options, tempo } } }: Scene) =>
  Effect.gen(function*() {
    const host = draws.pick(hosts)
    after(draws.between(1, 4 * tempo), () => cluster.machine(host).kill())
    yield* probes.run("the others take over a lost host", options.lostAfter)
    cluster.revive(host)
  })

/** A host that stops in order hands its partitions over, and callers get no error. */
const restartInTurn = ({ cluster, probes, stage: { setting: { hosts, options, tempo }, violation }, store }: Scene) => {
  const restart = (host: string) =>
    Effect.gen(function*() {
      yield* Effect.sleep(2 * tempo)
      yield* cluster.machine(host).stop()
      if (store.owners.includes(host)) violation("a stop hands over", `${host} still owns a partition`)
      cluster.revive(host)
    })
  return together([Effect.forEach(hosts, restart), probes.run("callers do not notice a stop", options.handoverTimeout)])
}

/** The hosts keep their time for as long as the one clock is wrong, and name it. */
const setClock = (
  { clients, cluster, probes, stage: { draws, setting: { beginning, hosts, isPatient }, violation } }: Scene
) =>
  Effect.gen(function*() {
    const host = draws.pick(hosts)
    const offsetMillis = beginning + draws.pick([-1, 1]) * draws.pick([2 * hour, day])
    const warning = cluster.expectWarning(`clock of ${host}`)
    cluster.machine(host).skew({ offsetMillis })
    if (isPatient) yield* Effect.sleep(minute)
    yield* together([clients.load(15, probes.bound), probes.run("one wrong clock does no harm", 4 * probes.bound)])
    cluster.machine(host).skew({ offsetMillis: beginning })
    if (!warning.isLogged) violation("a wrong clock is named", host)
  })

/** A host that cannot use the store gives its partitions up, and takes its share again when it can. */
const failCommits = ({ probes, stage: { draws, setting: { hosts, options, tempo }, violation }, store }: Scene) =>
  Effect.gen(function*() {
    const [host, before] = [draws.pick(hosts), store.owners]
    const refused = draws.pick(["commit", "commit", "read"] as const)
    store.refused.set(host, refused)
    // A host that cannot read still forgets idle callers, while calls wait for their actors. The next owner cannot tell such a call
    // from one whose receipt was forgotten. It must refuse both, if they have waited for as long as a session lasts.
    const grace = 3 * options.lostAfter + options.handoverTimeout
    yield* probes.run(
      "the others take over a host whose commits fail",
      grace,
      refused === "read" ? options.sessionLifetime : Infinity
    )
    store.refused.clear()
    // the longest rest of a sick host is 48 times `lostAfter`
    for (let waited = 0; String(store.owners) !== String(before); waited += tempo) {
      if (waited > 52 * options.lostAfter) return violation("a host that has recovered serves again", host)
      yield* Effect.sleep(tempo)
    }
  })

export const incidents: Readonly<Record<Incident, (scene: Scene) => Effect.Effect<void>>> = {
  "lost host": loseHost,
  "rolling restart": restartInTurn,
  "wrong clock": setClock,
  "failing commits": failCommits
}
