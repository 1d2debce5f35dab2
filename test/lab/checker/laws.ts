/**
 * The two laws of system models, on generated protocols. Each function tries one seed, and returns what is wrong.
 *
 * 1. Allowing more never repairs a violated claim.
 * 2. A model allows what can really happen, and a verdict names what it leaves out.
 */
import type { NodeId } from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import type { Options } from "synod/lab/checker/Checker"
import { checkSystem, startSystem } from "synod/lab/checker/Checker"
import * as Walks from "synod/lab/checker/Walks"
import * as Adversary from "synod/lab/model/Adversary"
import * as Fairness from "synod/lab/model/Fairness"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Partition from "synod/lab/model/Partition"
import { isLiveness } from "synod/lab/model/Property"
import * as TimeModel from "synod/lab/model/TimeModel"
import type { Generated, Model, Settings, Words } from "./generated.js"
import { generate, pick } from "./generated.js"

/** The number of findings that a law has compared, by the kind of the claim. A law without any has shown nothing. */
export type Tally = Map<string, number>

const maxStates = 2_000
const stable = TimeModel.partiallySynchronous({ delta: 10, tick: 10 })

/** Returns the claims for which a run was found: a violation, or the witness of `sometimes`. */
const findings = (model: Model, options: Options = {}): ReadonlyArray<string> | undefined => {
  const { complete, failure, properties } = checkSystem(model, { ...options, maxStates })
  if (failure !== undefined) throw new Error(`${model.name}: ${failure.place}: ${failure.reason}`)
  return complete ? properties.filter(({ trace }) => trace !== undefined).map(({ name }) => name) : undefined
}

/** Returns the findings of the first model that the second one lacks. */
const lost = (fewer: Model, more: Model, tally: Tally, options?: Options): ReadonlyArray<string> => {
  const found = findings(fewer, options) ?? []
  const kept = found.length === 0 ? undefined : findings(more, options)
  if (kept === undefined) return []
  for (const name of found) tally.set(name, (tally.get(name) ?? 0) + 1)
  return found.filter((name) => !kept.includes(name))
}

/** Replaces the protocol of the last node. */
const withLast = ({ nodes, protocol }: Generated, last: Protocol.Protocol<Words>): Settings => ({
  protocol: (node) => node === nodes.at(-1) ? last : protocol(node)
})

const adversary = (of: Generated, sends: number, inRounds: boolean): Settings =>
  withLast(of, Adversary.protocol<Words>({ alphabet: ["x", "y"], sends, targets: of.nodes.slice(0, -1), inRounds }))

/** Returns pairs of settings, of which the second allows all that the first does. */
export const pairsOf = (of: Generated): { readonly [name: string]: readonly [fewer: Settings, more: Settings] } => {
  const { choice, nodes } = of
  const network = pick(choice, [NetworkModel.unordered(), NetworkModel.ordered(), NetworkModel.set()])
  const clocked = { network: network.kind === "set" ? NetworkModel.unordered() : network, time: stable }
  const unclocked = pick<Settings>(choice, [{ network }, { network }, clocked])
  const any = pick<Settings>(choice, [unclocked, { time: TimeModel.synchronous }])
  const faults = pick(choice, [{}, { crashes: 1 }, { crashes: 1, restarts: 1 }])
  const partitions = { cuts: Partition.halves(nodes), blocked: pick(choice, ["delay", "drop"] as const) }
  const inRounds = any.time?.kind === "synchronous" && choice.below(2, "in rounds") === 0
  const fairness = { ...Fairness.ofSystems, restarts: "weak" } as const
  const cut = { partitions: 1, heals: 1 }
  return {
    "a crash": [any, { ...any, faults: { crashes: 1 } }],
    "a second crash": [{ ...any, faults }, { ...any, faults: { ...faults, crashes: 2 } }],
    "a restart": [{ ...any, faults: { crashes: 1 } }, { ...any, faults: { crashes: 1, restarts: 1 } }],
    "losses in a crash": [{ ...any, faults, inFlightAtCrash: "kept" }, { ...any, faults }],
    "a drop": [{ ...unclocked, faults }, { ...unclocked, faults: { ...faults, drops: 1 } }],
    "a lossy network": [
      { ...unclocked, faults },
      { ...unclocked, faults, network: { ...unclocked.network!, lossy: true } }
    ],
    "a duplicate": [clocked, { ...clocked, faults: { duplicates: 1 } }],
    "a partition": [unclocked, { ...unclocked, partitions, faults: cut }],
    "a heal": [{ network, partitions, faults: { partitions: 1 } }, { network, partitions, faults: cut }],
    "no rounds": [{ time: TimeModel.synchronous, faults, fairness }, { faults, fairness }],
    "no stable time": [{ ...clocked, faults, fairness }, { network: clocked.network, faults, fairness }],
    ...!of.isSymmetric &&
      { "lies": [{ ...any, ...adversary(of, 0, inRounds) }, { ...any, ...adversary(of, 2, inRounds) }] }
  }
}

/** The first law on a third of the pairs: for all claims together, and for one claim in another mode of the search. */
export const moreNeverRepairs = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const of = generate(seed)
  return Object.entries(pairsOf(of)).filter((_, at) => (at + seed) % 3 === 0).flatMap(([name, [fewer, more]]) => {
    const together = lost(of.model(fewer), of.model(more), tally)
    const claim = pick(of.choice, of.claims)
    const modes: Array<Options> = [{ order: "depth" }, { exact: true }]
    if (!isLiveness(claim)) modes.push({ lean: true })
    const maySwap = of.isSymmetric && more.partitions === undefined && more.time?.kind !== "synchronous" &&
      fewer.time?.kind !== "synchronous"
    if (!isLiveness(claim) && maySwap) modes.push({ symmetry: true }, { symmetry: true })
    const mode = pick(of.choice, modes)
    const only = { properties: [claim] }
    const alone = lost(of.model({ ...fewer, ...only }), of.model({ ...more, ...only }), tally, mode)
    return [...together, ...alone.map((kind) => `${kind} with ${JSON.stringify(mode)}`)]
      .map((kind) => `seed ${seed}: ${name} repairs ${kind}`)
  })
}

/** A verdict depends neither on the other claims of the model, nor on the mode of the search. */
export const modesAgree = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const of = generate(seed)
  const [, settings] = pick(of.choice, Object.values(pairsOf(of)))
  const all = findings(of.model(settings))
  if (all === undefined) return []
  return of.claims.filter((_, at) => (at + seed) % 5 === 0).flatMap((claim) => {
    const model = of.model({ ...settings, properties: [claim] })
    const isFound = all.includes(claim.name)
    const modes: ReadonlyArray<Options> = [{}, { order: "depth" }, isLiveness(claim) ? { exact: true } : { lean: true }]
    const wrong = modes.filter((mode) => (findings(model, mode)?.length === 1) !== isFound).map((mode) =>
      JSON.stringify(mode)
    )
    if (!isFound) {
      const [walked] = Walks.run(startSystem(model), { walks: 20, seed }).properties
      if (walked!.trace !== undefined) wrong.push("walks")
    }
    if (isFound) tally.set(claim.name, (tally.get(claim.name) ?? 0) + 1)
    return wrong.map((mode) => `seed ${seed}: ${claim.name} alone has another verdict with ${mode}`)
  })
}

/** A node that sends these messages after this number of rounds, and does nothing else. */
const scripted = (rounds: number, send: (out: Protocol.Outbox<Words>) => void): Protocol.Protocol<Words> => {
  const enter = (phase: number, out: Protocol.Outbox<Words>) => {
    if (phase === rounds) send(out)
    else out.setTimer("t", 10)
    return { phase, bit: false }
  }
  return {
    name: "scripted",
    start: (_, __, out) => enter(0, out),
    onTimer: ({ phase }, _, out) => enter(phase + 1, out),
    onMessage: (state) => state
  }
}

/** A node that greets these nodes at its start. */
const greeting = (nodes: ReadonlyArray<NodeId>) =>
  scripted(0, (out) => {
    for (const node of nodes) out.send(node, "x")
  })

/** The second law: a node that crashes during its start is a node that has reached only some of the others. */
export const crashCutsBroadcast = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const of = generate(seed, greeting)
  const reached = of.nodes.slice(1, -1).filter(() => of.choice.below(2, "reached") === 0)
  const settings: ReadonlyArray<Settings> = [
    { network: NetworkModel.unordered() },
    { network: NetworkModel.ordered() },
    { network: NetworkModel.set() },
    { time: TimeModel.synchronous },
    { time: stable }
  ]
  const one = settings[seed % settings.length]!
  const crashing = of.model({
    ...one,
    faults: { crashes: 1 },
    nodeBoundary: ({ up }, id) => up || id === of.nodes.at(-1)
  })
  return lost(of.model({ ...one, ...withLast(of, greeting(reached)) }), crashing, tally)
    .map((kind) => `seed ${seed}: no crash violates ${kind} with ${JSON.stringify(one)}`)
}

/** The second law: an adversary can do what a node does that lies in one round. */
export const liesInAnyRound = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const round = seed % 3
  const of = generate(seed, ([first]) => scripted(round, (out) => out.send(first!, "x")))
  const time = TimeModel.synchronous
  return [false, true].flatMap((inRounds) =>
    lost(of.model({ time }), of.model({ time, ...adversary(of, 1, inRounds) }), tally)
      .map((kind) => `seed ${seed}: no adversary violates ${kind} in round ${round}`)
  )
}

/** The second law: each run reaches the stable time. */
export const becomesStable = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const of = generate(seed)
  const model = of.model({
    time: stable,
    partitions: { cuts: Partition.halves(of.nodes), blocked: pick(of.choice, ["delay", "drop"] as const) },
    faults: { partitions: 1, heals: 1 },
    properties: [{ name: "stable", kind: "eventually", holds: ({ isStable }) => isStable }]
  })
  const found = findings(model)
  if (found !== undefined) tally.set("eventually", (tally.get("eventually") ?? 0) + 1)
  return (found ?? []).map(() => `seed ${seed}: a run never becomes stable`)
}

/**
 * The second law: a violation that needs rounding names a tick without it. A timeout is right exactly if it is longer
 * than the period of the heartbeats and their delay together.
 */
export const roundingIsNamed = (seed: number, tally: Tally): ReadonlyArray<string> => {
  const of = generate(seed)
  const period = pick(of.choice, [15, 20, 30])
  const delta = pick(of.choice, [5, 10, 20])
  const timeout = period + delta + pick(of.choice, [-5, 0, 5, 10])
  const [monitor, sender] = of.nodes as [NodeId, NodeId]
  const wait = (out: Protocol.Outbox<Words>, millis: number) => {
    out.setTimer("t", millis)
    return { phase: 0, bit: false }
  }
  const beats: Protocol.Protocol<Words> = {
    ...greeting([]),
    start: (_, __, out) => wait(out, period),
    onTimer: (_, __, out) => {
      out.send(monitor, "x")
      return wait(out, period)
    }
  }
  const watches: Protocol.Protocol<Words> = {
    ...greeting([]),
    onMessage: (_, __, ___, out) => wait(out, timeout),
    onTimer: () => ({ phase: 0, bit: true })
  }
  const verdictWith = (tick: number) =>
    checkSystem(of.model({
      nodes: [monitor, sender],
      symmetry: undefined,
      protocol: (node) => node === sender ? beats : watches,
      time: TimeModel.partiallySynchronous({ delta, tick }),
      boundary: ({ network }) => network.length <= 3,
      properties: [{ name: "trusts", kind: "eventuallyAlways", holds: ({ nodes }) => !nodes[0]!.state.bit }]
    })).properties[0]!
  const { caveat, verdict } = verdictWith(pick(of.choice, [10, 15]))
  if (timeout <= period + delta) return verdict === "violated" ? [] : [`seed ${seed}: rounding hides a violation`]
  if (verdict !== "violated") return []
  tally.set("eventuallyAlways", (tally.get("eventuallyAlways") ?? 0) + 1)
  const tick = /`tick: (\d+)`/.exec(caveat ?? "")?.[1]
  return tick !== undefined && verdictWith(Number(tick)).verdict === "holds"
    ? []
    : [`seed ${seed}: names no exact tick`]
}
