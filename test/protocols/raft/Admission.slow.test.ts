import { describe, expect, it } from "@effect/vitest"
import * as NodeId from "synod/core/NodeId"
import * as RaftKeyValue from "synod/lab/catalogue/scenarios/RaftKeyValue"
import type { FaultPlan } from "synod/lab/simulation/Faults"
import * as Simulation from "synod/lab/simulation/Simulation"
import { scaled } from "../../scale.js"
import { Cluster } from "./cluster.js"

const begin = (voters: string, joiners = "", rules: ConstructorParameters<typeof Cluster>[2] = {}) =>
  new Cluster(voters, joiners, rules, {}, true)

const entry = { _tag: "OpenSession" } as const
const roles = (cluster: Cluster, ids: string) => [...ids].map((id) => cluster.of(id).role._tag).join(" ")
const votersAt = (cluster: Cluster, id: string) => cluster.of(id).membership.at(-1)!.configuration.voters.join("")

/** The node a leads, and has committed an entry. */
const running = (voters: string) => {
  const cluster = begin(voters)
  for (const id of voters) if (cluster.of(id).role._tag === "Newcomer") cluster.fire(id, "election")
  cluster.elect("a").ask("a", entry)
  return cluster
}

/** Lets time pass in a timely network: blank nodes greet, and the leader beats or an election begins. */
const proceed = (cluster: Cluster, ids: string) => {
  for (let round = 0; round < 40; round++) {
    for (const id of ids) if (roles(cluster, id) === "Newcomer") cluster.fire(id, "election")
    const [leader] = cluster.leaders
    if (leader !== undefined) cluster.fire(leader, "heartbeat").fire(leader, "election")
    else {
      const members = [...ids].filter((id) => roles(cluster, id) !== "Newcomer")
      for (const id of members) cluster.fire(id, "lease")
      cluster.fire(members[round % members.length]!, "election")
    }
  }
}

describe("the admission of a Raft node", () => {
  it("a new cluster starts by itself when all members are running", () => {
    const cluster = begin("abc")
    cluster.fire("a", "election")
    expect(roles(cluster, "abc")).toBe("Follower Follower Follower")
    expect(cluster.elect("a").leaders).toBe("a")
  })

  it("a voter that lost its disk does not vote, so the entries that it helped to commit remain", () => {
    const story = (rules = {}) => {
      const cluster = begin("abc", "", rules).fire("a", "election").elect("a")
      cluster.part("c", "ab")
      expect(cluster.ask("a", entry)).toEqual([{ _tag: "SessionOpened", session: 2 }])
      cluster.part("a", "bc")
      cluster.cut.delete("b c")
      cluster.cut.delete("c b")
      return cluster.lose("b").elect("c")
    }
    expect(story().leaders).toBe("a")
    expect(story({ mayTakePart: () => true }).leaders).toBe("ac")
  })

  it.each([["abc", "abc"], ["abcd", "acd"]])(
    "one of the voters %s is admitted with the voters %s, and catches up",
    (voters, meanwhile) => {
      const cluster = running(voters)
      cluster.lose("b").fire("b", "election") // no node knows this disk, so the node asks to be admitted again
      expect([roles(cluster, "b"), votersAt(cluster, "a")]).toEqual(["Newcomer", meanwhile])
      cluster.fire("b", "election")
      expect(cluster.of("b").durable).toMatchObject({ term: 1, votedFor: "a" })
      for (let i = 0; i < 3; i++) cluster.fire("a", "heartbeat").fire("a", "election")
      expect([votersAt(cluster, "a"), cluster.of("b").durable.log.last]).toEqual([
        voters,
        cluster.of("a").durable.log.last
      ])
    }
  )

  it("a blank disk that comes again after the right one has run needs a new admission", () => {
    const cluster = running("abc")
    const right = cluster.keep("b")
    cluster.lose("b").fire("b", "election")
    const blank = cluster.keep("b")
    right()
    cluster.fire("a", "heartbeat").part("c", "ab")
    expect(cluster.ask("a", entry)).toMatchObject([{ _tag: "SessionOpened" }])
    blank()
    for (let i = 0; i < 3; i++) cluster.fire("b", "election")
    expect(roles(cluster, "b")).toBe("Newcomer")
  })

  it.each(["abc", "abcd", "abcde", "abcdef"])(
    "of the voters %s, any that lose their disks together are admitted as soon as a majority has its data",
    (voters) => {
      const followers = voters.split("").slice(1)
      const majority = Math.floor(voters.length / 2) + 1
      for (let count = 2; count <= followers.length; count++) {
        const lost = followers.slice(0, count)
        const missing = Math.max(0, majority - (voters.length - count))
        for (const returning of [lost.slice(0, missing), lost.slice(count - missing)]) {
          const cluster = running(voters)
          const disks = returning.map((id) => cluster.keep(id))
          for (const id of lost) cluster.lose(id)
          proceed(cluster, voters)
          for (const putBack of disks) putBack()
          proceed(cluster, voters)
          const story = `${lost.join("")} lost, ${returning.join("")} returned`
          const leader = cluster.leaders
          expect([story, leader.length]).toEqual([story, 1])
          expect(cluster.ask(leader, entry), story).toMatchObject([{ _tag: "SessionOpened" }])
          expect([story, votersAt(cluster, leader)]).toEqual([story, voters])
          for (const id of voters) expect(cluster.of(id).durable.log.at(2), story).toMatchObject(entry)
        }
      }
    }
  )

  it("a first member without any data is recognised, also after a crash", () => {
    const cluster = begin("abc").fire("a", "election")
    cluster.boot("c")
    cluster.fire("c", "election")
    expect(roles(cluster, "abc")).toBe("Follower Follower Follower")
    cluster.lose("c").fire("c", "election")
    expect(roles(cluster, "c")).toBe("Newcomer")
  })

  it("a node that is not a member waits until an operator adds it", () => {
    const cluster = begin("abc", "d").fire("a", "election").elect("a")
    cluster.fire("d", "election")
    expect(votersAt(cluster, "a")).toBe("abc")
    cluster.ask("a", { _tag: "ChangeMembership", id: "1", changes: [{ _tag: "AddVoter", id: NodeId.make("d") }] })
    cluster.fire("d", "election").fire("d", "election")
    for (let i = 0; i < 3; i++) cluster.fire("a", "heartbeat").fire("a", "election")
    expect([votersAt(cluster, "a"), roles(cluster, "d")]).toEqual(["abcd", "Follower"])
  })
})

describe("a disk that is lost under clients and faults", () => {
  const plan: Partial<FaultPlan> = {
    drop: 0.05,
    slowLink: 0.005,
    partition: 0.5,
    crash: 0.5,
    killLeader: 0.2,
    lostDisk: 0.5
  }
  const run = (seed: number, bug?: string) =>
    Simulation.run(
      RaftKeyValue.make({ nodes: 3 + 2 * (seed % 2), losable: 1, ...(bug === undefined ? {} : { bug }) }),
      {
        seed,
        faults: "all",
        plan,
        duration: 8_000,
        calm: 4_000
      }
    ).violations

  it("no acknowledged command is lost, and the node becomes a member again", () => {
    for (let seed = 1; seed <= scaled(4, 12); seed++) expect([seed, run(seed)]).toEqual([seed, []])
  })
})
