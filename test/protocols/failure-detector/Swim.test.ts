import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as NodeId from "synod/core/NodeId"
import * as Prng from "synod/core/Prng"
import * as Swim from "synod/protocols/failure-detector/Swim"
import type { Member, Rumour } from "synod/protocols/failure-detector/SwimMembers"
import { hear, tell } from "synod/protocols/failure-detector/SwimMembers"
import { World } from "../../../benchmarks/suites/detector/World.js"

const named = (count: number): ReadonlyArray<NodeId.NodeId> =>
  Array.from({ length: count }, (_, i) => NodeId.make(`n${String(i).padStart(2, "0")}`))

interface Story {
  readonly count?: number
  readonly travel?: World<Swim.Words>["conditions"]["travel"]
  readonly happens?: (world: World<Swim.Words>) => void
  readonly millis?: number
}

/** A group with periods of 100 ms, and what its members said. */
const group = ({ count = 5, happens, millis = 10_000, travel = () => 2 }: Story) => {
  const lines: Array<string> = []
  const choices = Prng.make(3)
  const world: World<Swim.Words> = new World(
    named(count),
    () => Swim.protocol({ interval: 100 }),
    { travel, choose: (n) => choices.below(n) },
    (observer, { _tag, node }) => lines.push(`${observer} ${_tag} ${node}`)
  )
  happens?.(world)
  world.run(millis)
  return { lines, messagesPerNode: world.sent / count }
}

const [first, second] = named(2) as [NodeId.NodeId, NodeId.NodeId]

describe("SWIM", () => {
  it("all nodes learn of a crash, each once", () => {
    const { lines } = group({ happens: (world) => world.at(3_000, () => world.crash(second)) })
    expect(lines.toSorted()).toEqual(named(5).filter((node) => node !== second).map((node) => `${node} Suspect n01`))
  })

  it("the load of a node does not grow with the group", () => {
    const [small, large] = [4, 24].map((count) => group({ count }).messagesPerNode) as [number, number]
    expect(large).toBeLessThan(1.1 * small)
  })

  it("relays keep a node trusted if a link works in one direction only, even if a tenth of all messages is lost", () => {
    expect(group({ travel: (from, to) => from === first && to === second ? undefined : 2 }).lines).toEqual([])
    const loss = Prng.make(9)
    expect(group({ travel: () => loss.below(10) === 0 ? undefined : 2 }).lines).toEqual([])
  })

  it("a node that was paused for a period refutes the suspicion, and suspects no other", () => {
    expect(group({ happens: (world) => world.at(3_000, () => world.pause(first, 150)) }).lines).toEqual([])
  })

  it("both sides of a partition find each other again, even if each had removed the other", () => {
    const side = (node: NodeId.NodeId): boolean => node < "n02"
    const { lines } = group({
      travel: (from, to, now) => side(from) !== side(to) && now > 2_000 && now < 6_000 ? undefined : 2,
      millis: 20_000
    })
    expect(lines.filter((line) => line.includes("Suspect")).length).toBe(12)
    expect(lines.filter((line) => line.includes("Trust")).length).toBe(12)
  })
})

describe("rumours", () => {
  const alive: Member = { status: "alive", incarnation: 0, accusers: [], age: 0, tellings: 0 }
  const rumour = FastCheck.record<Rumour>({
    node: FastCheck.constant(first),
    status: FastCheck.constantFrom("alive", "accused", "down"),
    incarnation: FastCheck.nat(3),
    by: FastCheck.constantFrom(...named(3))
  })
  const after = (rumours: ReadonlyArray<Rumour>) => {
    const { accusers, incarnation, status } = rumours.reduce((member, one) => hear(member, one, 9, 1), alive)
    return { status, incarnation, accusers: accusers.toSorted() }
  }

  it("have the same effect in any order and any number, and a lower incarnation revives no node", async () => {
    await FastCheck.assert(FastCheck.property(FastCheck.array(rumour), FastCheck.array(rumour), (some, others) => {
      expect(after([...others, ...some, ...others])).toEqual(after([...some, ...others]))
    }))
    const down: Rumour = { node: first, status: "down", incarnation: 2, by: second }
    expect(after([down, { ...down, status: "alive" }, { ...down, status: "alive", incarnation: 1 }]).status).toBe(
      "down"
    )
    expect(after([down, { ...down, status: "alive", incarnation: 3 }]).status).toBe("alive")
  })

  it("the accused node is informed first, and each rumour is sent a limited number of times", () => {
    const accused: Member = { ...alive, status: "accused", accusers: [second], tellings: 0 }
    const self = { node: second, status: "alive", incarnation: 4 } as const
    const [told, members] = tell(new Map([[first, accused]]), first, self)
    expect(told).toEqual([{ ...self, by: second }, { node: first, status: "accused", incarnation: 0, by: second }])
    expect(members.get(first)).toBe(accused)
    const third = named(3)[2]!
    const [, once] = tell(new Map([[first, { ...accused, tellings: 1 }]]), third, self)
    expect(tell(once, third, self)[0].length).toBe(1)
  })
})
