/**
 * How good a detector is in a regime, by the measures of Chen, Toueg and Aguilera, "On the quality of service of
 * failure detectors", IEEE ToC 51(5), 2002.
 */
import { FailureDetectorProtocol, NodeId, Prng } from "synod"
import type { Protocol } from "synod/core/Protocol"
import type { Regime } from "./regimes.js"
import { World } from "./World.js"

export interface Quality {
  /** False suspicions of one node by one other, an hour. */
  readonly mistakesPerHour: number
  /** From a crash to the suspicion that stays, on average, in seconds. */
  readonly detectionSeconds: number
  /** From a false suspicion to its end, on average, in seconds; 0 where there was none. */
  readonly mistakeSeconds: number
  /** Of one node. */
  readonly messagesPerSecond: number
  /** Crashes times observers, and how many of them were detected: completeness. */
  readonly expected: number
  readonly detected: number
}

const nodes = ["a", "b", "c", "d", "e"].map(NodeId.make)

/** A crash every two minutes; the node is down for a third of that. */
const crashEvery = 120_000
const downFor = 40_000

export const crashesIn = (hours: number): number => Math.floor(hours * 3_600_000 / crashEvery) - 1

/** Measures a detector on five nodes for a number of virtual hours. */
export const measure = <P extends FailureDetectorProtocol.Detector.DetectorWords>(
  protocol: (clock: () => number) => Protocol<P>,
  regime: Regime,
  hours: number,
  seed: number
): Quality => {
  const faults = Prng.make(seed, "faults")
  const links = Prng.make(seed, "links")
  const choices = Prng.make(seed, "choices")
  let down: NodeId.NodeId | undefined
  let downSince = 0
  let mistakes = 0
  let mistaken = 0
  let detected = 0
  let detection = 0
  /** By observer and subject: since when it suspects it, and whether that was false. */
  const since = new Map<string, { readonly began: number; readonly isMistake: boolean }>()
  const world = new World<P>(
    nodes,
    protocol,
    {
      travel: () => links.below(100) < regime.lossPercent ? undefined : regime.delay(links),
      choose: (n) => choices.below(n)
    },
    (observer, { _tag, node }) => {
      const pair = `${observer}${node}`
      const suspicion = since.get(pair)
      if (_tag === "Suspect") {
        const isMistake = node !== down
        since.set(pair, { began: world.now, isMistake })
        if (isMistake) mistakes++
      } else {
        since.delete(pair)
        if (suspicion?.isMistake === true) mistaken += world.now - suspicion.began
      }
    }
  )
  for (let i = 1; i <= crashesIn(hours); i++) {
    const victim = nodes[faults.below(nodes.length)]!
    const time = i * crashEvery + faults.below(10_000)
    world.at(time, () => {
      world.crash(victim)
      down = victim
      downSince = time
      for (const pair of since.keys()) if (pair.startsWith(victim)) since.delete(pair) // its opinions die with it
    })
    world.at(time + downFor, () => {
      for (const observer of nodes) {
        const suspicion = since.get(`${observer}${victim}`)
        if (observer === victim || suspicion === undefined) continue
        detected++
        detection += Math.max(0, suspicion.began - downSince)
      }
      down = undefined
      world.boot(victim)
    })
  }
  if (regime.pauseEveryMillis > 0) {
    for (const node of nodes) {
      const next = (): void => {
        const rest = 3_000 + faults.below(2 * (regime.pauseEveryMillis - 3_000)) // two in a row would be a longer one
        world.at(world.now + rest, () => {
          world.pause(node, 100 + faults.below(801))
          next()
        })
      }
      next()
    }
  }
  const millis = hours * 3_600_000
  world.run(millis)
  const pairs = nodes.length * (nodes.length - 1)
  return {
    mistakesPerHour: mistakes / pairs / hours,
    detectionSeconds: detection / detected / 1_000,
    mistakeSeconds: mistakes === 0 ? 0 : mistaken / mistakes / 1_000,
    messagesPerSecond: world.sent / nodes.length / millis * 1_000,
    expected: crashesIn(hours) * (nodes.length - 1),
    detected
  }
}
