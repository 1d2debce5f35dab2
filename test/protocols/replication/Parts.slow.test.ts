/** Nodes that apply one entry in a step, as if every entry were large. */
import { describe, expect, it } from "@effect/vitest"
import type { Outbox, Protocol, Vocabulary } from "synod/core/Protocol"
import type { Options } from "synod/lab/catalogue/checked/MultiPaxos"
import { multiPaxos } from "synod/lab/catalogue/checked/MultiPaxos"
import { operations } from "synod/lab/catalogue/checked/Operations"
import type { Words } from "synod/lab/catalogue/checked/PbftBugs"
import { raft } from "synod/lab/catalogue/checked/Raft"
import * as Invariants from "synod/lab/catalogue/invariants/pbft/Invariants"
import * as MultiPaxosKeyValue from "synod/lab/catalogue/scenarios/MultiPaxosKeyValue"
import * as PbftKeyValue from "synod/lab/catalogue/scenarios/PbftKeyValue"
import * as RaftKeyValue from "synod/lab/catalogue/scenarios/RaftKeyValue"
import { checkSystem } from "synod/lab/checker/Checker"
import * as NetworkModels from "synod/lab/model/NetworkModel"
import type { SystemModel, SystemProperty } from "synod/lab/model/SystemModel"
import { make, noHistory } from "synod/lab/model/SystemModel"
import * as Simulation from "synod/lab/simulation/Simulation"
import { machine } from "synod/protocols/key-value/KeyValue"
import * as MultiPaxosConfig from "synod/protocols/multi-paxos/Config"
import * as MultiPaxos from "synod/protocols/multi-paxos/MultiPaxos"
import * as Pbft from "synod/protocols/pbft/Pbft"
import { inSoak, scaled, sized } from "../../scale.js"
import * as Pbfts from "../pbft/cluster.js"
import { Cluster } from "../raft/cluster.js"
import { Replicas } from "../replicas.js"

const helpful = new Set(["Status", "Executed", "FetchBatch", "Fetched"])

/**
 * An outbox with only the messages that a replica needs to catch up with two others. Only the replica that is behind
 * says where it is.
 */
const brief = (out: Outbox<Words>, isBehind: boolean): Outbox<Words> => {
  const send = (to: Pick<Outbox<Words>, "send">): Outbox<Words>["send"] => (node, message) => {
    if (helpful.has(message._tag) && node !== "n3") to.send(node, message)
  }
  return {
    send: send(out),
    now: { send: send(out.now), reply: (id, reply) => out.now.reply(id, reply), emit: (event) => out.now.emit(event) },
    reply: (id, reply) => out.reply(id, reply),
    emit: (event) => out.emit(event),
    persist: (record) => out.persist(record),
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label),
    setTimer: (timer, min, max) => {
      if (timer !== "status" || isBehind) out.setTimer(timer, min, max)
    }
  }
}

const single = { maxAppliedBytes: 1 }

describe("every claim holds in every state", () => {
  const bounds = { nodes: 3, voters: 2, durability: "atomic", network: NetworkModels.ordered(), ...single } as const

  /** Checks a model, and that some node has applied only a part in some state. */
  const check = <P extends Vocabulary, H>(
    model: SystemModel<P, H>,
    isPartly: (state: NonNullable<P["state"]>) => boolean
  ): void => {
    const partly: SystemProperty<P, H> = {
      name: "a node has applied a part",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes }) => nodes.some(({ state }) => state !== undefined && isPartly(state!))
    }
    const { complete, properties } = checkSystem({ ...model, properties: [...model.properties, partly] })

    expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
    expect(complete).toBe(true)
  }

  it("of Raft, while a member is replaced", () =>
    check(
      raft({
        ...bounds,
        elections: 2,
        voteLease: false,
        administration: operations.replace(3),
        start: { term: 1, logs: [[1], [1]] }
      }),
      ({ applied, commit }) => applied < commit
    ))

  const log = [[1, 0], [1, 0]] as const
  it.each<readonly [string, Options]>([
    [
      "while a member is replaced",
      { ...bounds, elections: 2, administration: operations.replace(3), start: [log, log, []] }
    ],
    ...inSoak<readonly [string, Options]>(
      ["while a member is added, with snapshots and a crash", {
        ...bounds,
        nodes: 2,
        voters: 1,
        elections: 2,
        administration: operations.add(2),
        start: [log, []],
        snapshotEvery: 1,
        faults: { crashes: 1, restarts: 1 }
      }]
    )
  ])("of Multi-Paxos, %s", (_, options) => check(multiPaxos(options), ({ applied, decided }) => applied < decided))

  it("of PBFT, after a restart of three replicas that have executed two batches, and of one that has none", () => {
    const nodes = Pbfts.names(4)
    const cluster = new Pbfts.Cluster(nodes)
    for (let i = 0; i < 2; i++) {
      cluster.request(0, { _tag: "OpenSession" })
      cluster.settle((from, to) => from !== 3 && to !== 3)
    }
    const protocolOf = (place: number): Protocol<Words> => {
      const protocol = Pbft.protocol(Pbfts.configOf(nodes[place]!, { nodes, ...single }))
      const { durable } = cluster.at(place)
      return {
        ...protocol,
        durable: { empty: durable, fold: protocol.durable!.fold },
        start: (self, disk, out) => protocol.start(self, disk, brief(out, place === 3)),
        onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, brief(out, place === 3)),
        onTimer: (state, timer, out) => protocol.onTimer!(state, timer, brief(out, place === 3))
      }
    }
    check(
      make<Words, undefined>({
        name: "pbft in parts",
        nodes,
        protocol: (node) => protocolOf(nodes.indexOf(node)),
        network: NetworkModels.ordered(),
        faults: { crashes: 1, restarts: 1, timers: { progress: 0, status: 2 } },
        durability: "atomic",
        strict: false, // the status timer would fire without end
        history: noHistory,
        properties: [
          ...Invariants.all.map(({ name, violated }) => ({
            name,
            kind: "always" as const,
            reads: "nodes" as const,
            holds: ({ nodes: locals }: { readonly nodes: Parameters<typeof violated>[0] }) =>
              violated(locals, 8) === undefined
          })),
          {
            name: "the last replica executes both",
            kind: "sometimes",
            reads: "nodes",
            holds: ({ nodes: locals }) => locals[3]!.state?.executed === 2
          }
        ]
      }),
      ({ isPausing }) => isPausing
    )
  })
})

describe("a follower that applies a long log", () => {
  const open = { _tag: "OpenSession" } as const

  /** The node c was cut off while the others committed ten entries, and has just received them. */
  const returned = (): Cluster => {
    const cluster = new Cluster("abc", "", {}, single).elect("a")
    cluster.part("c", "ab")
    for (let i = 0; i < 10; i++) cluster.ask("a", open)
    cluster.cut.clear()
    for (let i = 0; i < 3; i++) cluster.fire("a", "heartbeat")
    return cluster
  }

  it("answers heartbeats between the parts", () => {
    const cluster = returned()
    const answers: Array<number> = []
    for (let { applied, commit } = cluster.of("c"); applied < commit; { applied, commit } = cluster.of("c")) {
      let heard = 0
      cluster.loses = ({ _tag }) => {
        if (_tag === "Alive") heard++
        return false
      }
      cluster.fire("a", "heartbeat")
      if (answers.length < 3) cluster.ask("a", open)
      expect(cluster.of("c").applied).toBe(applied) // messages do not apply more, even if they commit more
      answers.push(heard)
      cluster.fire("c", "apply")
    }
    expect(answers.length).toBeGreaterThan(5)
    expect(new Set(answers)).toEqual(new Set([2]))
  })

  it("answers a read once it has applied everything that was acknowledged before", () => {
    const cluster = returned()
    expect(cluster.ask("c", { _tag: "Read" })).toEqual([])
    const { commit } = cluster.of("c")
    while (cluster.of("c").applied < commit - 1) cluster.fire("c", "apply")
    expect(cluster.replies.some(({ _tag }) => _tag === "Readable")).toBe(false)
    cluster.fire("c", "apply")
    expect(cluster.replies.at(-1)).toEqual({ _tag: "Readable", index: commit })
  })

  it("changes members as a leader only after it has applied the entries before its own", () => {
    const cluster = returned().elect("c")
    const change = { _tag: "ChangeMembership", id: "x", changes: [{ _tag: "Remove", id: "b" }] } as never
    expect(cluster.leaders).toContain("c")
    expect(cluster.ask("c", change)).toEqual([{ _tag: "Refused", refusal: "NotReady" }])
    while (cluster.of("c").applied < cluster.of("c").commit) cluster.fire("c", "apply")
    expect(cluster.ask("c", change)).toMatchObject([{ _tag: "MembershipChanged" }])
  })

  it("tells its clients that the outcome is unknown if it loses its leadership before it has applied their commands", () => {
    const cluster = returned().elect("c")
    expect(cluster.ask("c", open)).toEqual([])
    expect(cluster.of("c").commit).toBe(cluster.of("c").durable.log.last)
    while (cluster.of("c").applied < cluster.of("c").commit - 1) cluster.fire("c", "apply")
    cluster.elect("a")
    expect(cluster.replies.at(-1)).toEqual({ _tag: "LeadershipLost" })
    while (cluster.of("c").applied < cluster.of("c").commit) cluster.fire("c", "apply")
    expect(cluster.of("c").sessions).toEqual(cluster.of("a").sessions)
  })
})

describe("a configuration of Multi-Paxos", () => {
  it("ends when its leader has applied everything before its last entry", () => {
    const cluster = new Replicas<MultiPaxosKeyValue.Vocabulary>(
      MultiPaxos.protocol(MultiPaxosConfig.make({ machine, ...single })),
      "flush",
      "abc"
    )
    for (let i = 0; i < 20 && cluster.leaders === ""; i++) for (const id of "abc") cluster.fire(id, "beat")
    const [leader] = cluster.leaders
    const epochs = () => [..."abc"].map((id) => cluster.of(id).epoch.number).join(" ")
    cluster.fire(leader!, "beat")
    cluster.loses = ({ _tag }) => _tag === "Accepted"
    for (let i = 0; i < 3; i++) cluster.ask(leader!, { _tag: "OpenSession" })
    const removed = [..."abc"].find((id) => id !== leader)!
    const changes = [{ _tag: "Remove", id: removed }] as never
    cluster.ask(leader!, { _tag: "ChangeMembership", id: "x", changes })
    cluster.loses = () => false
    cluster.fire(leader!, "beat")
    expect(epochs()).toBe("0 0 0")
    const parts = Array.from({ length: 4 }, () => {
      const { applied, durable, epoch } = cluster.fire(leader!, "apply").of(leader!)
      return [durable.log.last - applied, epoch.number]
    })
    expect(parts).toEqual([[2, 0], [0, 1], [0, 1], [0, 1]])
  })
})

describe("a replica of PBFT that starts again", () => {
  it("executes what its disk has, without the others", () => {
    const cluster = new Pbfts.Cluster(Pbfts.names(4), single)
    for (let i = 0; i < 3; i++) {
      cluster.request(0, { _tag: "OpenSession" })
      cluster.settle()
    }
    const { executed, sessions } = cluster.at(1)
    cluster.restart(1)
    expect([executed, cluster.at(1).executed]).toEqual([3, 1])
    for (let i = 1; i < executed; i++) cluster.fire(1, "execute")
    expect(cluster.at(1)).toMatchObject({ executed, sessions })
  })
})

describe("with every fault, every invariant holds after every step, and all nodes apply everything in the end", () => {
  const members = { nodes: 3, joiners: 2, operators: 2, imaging: 80, ...single }
  it.each<readonly [string, unknown]>([
    ...inSoak(["Raft", RaftKeyValue.make({ nodes: 3, ...single })] as const),
    ["Raft with changes of its members", RaftKeyValue.make(members)],
    ...inSoak(["Multi-Paxos", MultiPaxosKeyValue.make({ nodes: 3, ...single })] as const),
    ["Multi-Paxos with changes of its members", MultiPaxosKeyValue.make(members)],
    ["PBFT", PbftKeyValue.make({ nodes: 4, ...single })]
  ])("%s", (_, scenario) => {
    for (let seed = 1; seed <= scaled(1, 2); seed++) {
      const options = { seed, faults: "all", duration: sized(1_500, 3_000), calm: 5_000 } as const
      expect(Simulation.run(scenario as never, options).violations, `seed ${seed}`).toEqual([])
    }
  })
})
