/** What a seed of virtual actors draws before its nodes start. */
import * as Mailbox from "../../../../src/actor/Mailbox.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { designOf, drawSetting } from "../joints/setting.js"
import type { Setting } from "../Setting.js"

/** What a handler does with a message, apart from noting it. */
const deeds = ["wait", "crash", "stop", "stash", "pipe", "spawn", "tell", "ask", "write"] as const
const hooks = ["slow initial", "failing initial", "slow stopping", "stopping tells"] as const

export type Deed = (typeof deeds)[number]
export type TypeName = "Player" | "Room" | "Boss"

interface TypeDesign {
  readonly mailbox: Mailbox.Mailbox
  readonly onCrash: "restart" | "resume"
  readonly sleepAfter: number
}

export interface Design {
  /** The shared store is like PostgreSQL. On Raft, the nodes are those of `ActorNode`, alone or on a `ClusterNode`. */
  readonly ground: "shared store" | "Raft" | "ClusterNode"
  /** The names of the first hosts and of those that may join. They decide where the partitions belong. */
  readonly hostNames: ReadonlyArray<string>
  /** The hosts that vote from the start. */
  readonly voters: ReadonlyArray<string>
  /** Whether the hosts that join later become voters. */
  readonly joinersVote: boolean
  /** Without faults, a run has only joins, clean stops and sleep. */
  readonly hasFaults: boolean
  readonly maxLinkMillis: number
  /** The actors, as `Type/id`. */
  readonly actors: ReadonlyArray<string>
  readonly types: Readonly<Record<TypeName, TypeDesign>>
  readonly deeds: ReadonlyArray<Deed>
  readonly hooks: ReadonlyArray<(typeof hooks)[number]>
}

export const boss = "Boss/"

/** The default number of partitions. It is large enough to judge the share of a host, and its runs are slow. */
export const manyPartitions = 64

export const draw = (draws: Draws, { allows }: Observations): { design: Design; setting: Setting } => {
  // a run on Raft costs several times as much
  const ground = draws.chance(0.88) ? "shared store" : draws.pick(["Raft", "ClusterNode", "ClusterNode"])
  const tempo = draws.pick([300, 600, 600, 900])
  const count = draws.pick(ground === "shared store" ? [1, 2, 2, 3, 3, 4, 5] : [1, 3, 3, 3, 3, 4])
  const hostNames = draws.fork("names").shuffled([..."abcdefghijklmnop"]).slice(0, 6)
  const hosts = hostNames.slice(0, count)
  const voters = ground === "shared store" ? [] : hosts.slice(0, 3)
  const callers = voters.length !== 1 && draws.chance(0.5) ? ["x"] : []

  const typeOf = (): TypeDesign => ({
    mailbox: draws.chance(0.3)
      ? Mailbox.standard
      : Mailbox.bounded(
        draws.size(1, 8),
        draws.chance(0.65) ? "suspend" : draws.pick(["drop-newest", "drop-oldest", "fail"])
      ),
    onCrash: draws.pick(["restart", "restart", "resume"]),
    sleepAfter: draws.chance(0.6) ? draws.size(tempo / 25, 4 * tempo) : 600_000
  })
  const idsOf = (type: TypeName, most: number) =>
    Array.from({ length: draws.between(1, most) }, (_, i) => `${type}/${i}`)
  const design: Design = {
    ground,
    hostNames,
    voters,
    joinersVote: voters.length > 1 && count === 3 && draws.chance(ground === "Raft" ? 0.3 : 0.7),
    hasFaults: draws.chance(0.55),
    maxLinkMillis: draws.pick([0, tempo / 50, tempo / 12]),
    actors: [...idsOf("Player", 8), ...idsOf("Room", 3), ...allows("singletons") ? [boss] : []],
    types: { Player: typeOf(), Room: typeOf(), Boss: typeOf() },
    deeds: deeds.filter((deed) => deed === "write" ? ground === "ClusterNode" : allows(`deed: ${deed}`)),
    hooks: hooks.filter(allows)
  }

  const usual = drawSetting(draws, { ...designOf(draws), tempo, isReplicated: false }, false, false)
  const options = { ...usual.options, handoverTimeout: 32 * tempo, sessionLifetime: 2 * tempo }
  const few = draws.pick([1, 2, 3, 4, 8])
  const partitions = draws.fork("partitions").chance(0.1) ? manyPartitions : few
  return { design, setting: { ...usual, hosts, callers, partitions, options } }
}
