/**
 * The clean stop of the virtual actors of a node, in four steps.
 *
 * 1. `rest`: all activations go to sleep while the node still serves. So `stopping` can use each service, also if the whole
 *    cluster stops. A message wakes its actor again. The node then waits for its turn, because hosts that leave together
 *    could not take each other's last messages.
 * 2. `handOver`: the placement takes the partitions away, and the remaining activations move.
 * 3. `announceLastVote`: if the store loses its majority with this node, the other hosts first take long leases. So they
 *    serve until their own stops.
 * 4. `end`: what is left is cut off.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import type { Leases } from "../../protocols/placement/Leases.js"
import { sleep } from "../../time/Durations.js"
import * as Standstill from "../../time/Standstill.js"
import type { Activation } from "./Activation.js"
import type { Host } from "./Host.js"

/** How long the last node waits for its actors to finish their work, and how often it then lets them sleep. They may go on forever. */
const drainMillis = 4_000
const maxRounds = 16

/** The time for `stopping` after a deadline of the stop, and for the finalizers of activations that were cut off. */
const lastMillis = 1_000

const within = (millis: number, wait: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.raceFirst(Effect.interruptible(wait), Effect.interruptible(Standstill.lastDeadline(millis)))

const pause = (millis: number) => Standstill.unlessStill<void>(sleep(millis), millis, undefined)

const activationsOf = ({ tenures }: Host) => [...tenures].flatMap(({ activations }) => activations)

/** Waits until no other node sends and no actor has work, or until `drainMillis` have passed. */
const drain = (host: Host, waited = 0): Effect.Effect<void> =>
  Effect.suspend(() => {
    const hasSenders = [...host.tenures].filter((tenure) => tenure.dismissOthers()).length > 0
    const isQuiet = !hasSenders && host.site.heldCount === 0 && !activationsOf(host).some(({ isWorking }) => isWorking)
    if (isQuiet || waited >= drainMillis) return Effect.void
    const millis = Math.min(100, waited + 1)
    return Effect.andThen(pause(millis), drain(host, waited + millis))
  })

/** Lets the chosen activations sleep, in some rounds. */
const retire = (host: Host, rounds: number, isChosen: (one: Activation) => boolean): Effect.Effect<void> =>
  Effect.suspend(() => {
    const { site } = host
    const activations = activationsOf(host).filter(isChosen)
    let awake = activations.length
    if (rounds === 0 || awake + site.heldCount === 0) return Effect.void
    const onRetired = (): void => {
      if (--awake === 0) site.changed()
    }
    for (const activation of activations) site.enqueue(() => activation.retire(onRetired))
    return Effect.andThen(site.until(() => awake + site.heldCount === 0), retire(host, rounds - 1, isChosen))
  })

const isSingleton = ({ kind }: Activation): boolean => kind.declared.isSingleton

/** Lets one host leave at a time, by the mutual exclusion with one bit of Burns and Lamport. Its lease holds that bit. */
const awaitTurn = (host: Host, leases: Leases): Effect.Effect<void> =>
  Effect.gen(function*() {
    const nextView = Microtask.callback<void>((resume) => host.readEpoch(0, () => resume(Effect.void)))
    while (!leases.isLeaver || leases.otherLeavers() !== "none") {
      if (leases.otherLeavers() !== "none") yield* pause(host.site.lostAfter / 50)
      const wasLeaver = leases.isLeaver
      leases.isLeaver = leases.otherLeavers() !== "earlier"
      // a round need not read what a concurrent one writes
      if (leases.isLeaver && !wasLeaver) yield* nextView
      yield* nextView
    }
  })

/** With a successor, the singletons come last, because they do not start again here. The last node finishes its work first. */
export const rest = (host: Host, hasSuccessor: boolean, millis: number): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { leases, site } = host
    site.phase = "resting"
    if (hasSuccessor) yield* within(millis, retire(host, 1, (one) => !isSingleton(one)))
    if (leases !== undefined && !leases.isLeaver && (hasSuccessor || leases.otherLeavers() !== "none")) {
      yield* within(2 * site.lostAfter, awaitTurn(host, leases))
    }
    if (hasSuccessor) return yield* within(millis, retire(host, 1, isSingleton))
    site.isLast = true
    yield* within(millis, Effect.andThen(drain(host), retire(host, maxRounds, () => true)))
  })

/** Waits until the node has no activation, no waiting message, no answer to pass on and no lease, and what it has sent has arrived. */
export const handOver = (host: Host): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { barrier, site, tenures } = host
    const isEmpty = () => tenures.size === 0 && site.heldCount === 0
    site.phase = "leaving"
    yield* site.until(isEmpty)
    if (!host.isReleased) site.placement.refresh()
    // the node's own program may have sent more meanwhile
    yield* site.until(() => isEmpty() && host.isReleased && site.relayed.size === 0)
    // a host does not wait for the messages of a node that has gone
    yield* Microtask.callback<void>((resume) => barrier.after("stop", () => resume(Effect.void)))
  })

/** Tells the other nodes repeatedly, for half of `lostAfter`. They also open the partitions of this one meanwhile. */
export const announceLastVote = ({ site }: Host): Effect.Effect<void> => {
  const warn = Effect.sync(() => {
    for (const node of site.system.remote?.nodes?.() ?? []) site.linkTo(node)?.send({ _tag: "LastVote" })
  })
  const warnings = Microtask.forever(Effect.andThen(warn, sleep(site.lostAfter / 10)))
  return Effect.raceFirst(Effect.interruptible(warnings), Effect.interruptible(Standstill.deadline(site.lostAfter / 2)))
}

/** `isOrderly` lets `stopping` run. */
export const end = (host: Host, isOrderly: boolean): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { gates, site, site: { system }, tenures } = host
    if (site.phase === "ended") return
    site.phase = "leaving"
    const [first] = activationsOf(host)
    const before = system.counters.deadLetters

    const cutoff = isOrderly ? Math.min(host.cutoff, system.now() + lastMillis) : -Infinity
    for (const tenure of tenures) tenure.lose(cutoff)
    if (isOrderly) yield* within(lastMillis, site.until(() => tenures.size === 0))
    site.end()
    for (const tenure of tenures) tenure.lose(-Infinity)
    for (const gate of gates) gate.dropAll()
    yield* within(lastMillis, site.until(() => tenures.size === 0))

    if (first === undefined || !isOrderly) return
    yield* ObservedLog.warning(
      `virtual actors: the stop has interrupted ${first.cell.path} and any others that were still busy, and has dropped ${
        system.counters.deadLetters - before
      } messages. To give them more time, raise handoverTimeout (SYNOD_HANDOVER_TIMEOUT)`
    )
  })
