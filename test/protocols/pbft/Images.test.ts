/** Checkpoints whose states the application encodes and restores, outside of the protocol. */
import { describe, expect, it } from "@effect/vitest"
import * as Canonical from "synod/core/Canonical"
import { planted } from "synod/lab/catalogue/checked/PbftBugs"
import { machine } from "synod/protocols/key-value/KeyValue"
import { symbolic } from "synod/protocols/pbft/Authenticator"
import { isStable } from "synod/protocols/pbft/Certificates"
import type { Kind } from "synod/protocols/pbft/Digests"
import { kindOf, ofTree, statementOf } from "synod/protocols/pbft/Digests"
import { published } from "synod/protocols/pbft/Rules"
import type { Hears, Letter } from "./cluster.js"
import { Cluster, configOf, names, put } from "./cluster.js"

const nodes = names(4)
const interval = 4 // see `configOf`

const digestOf = (data: Uint8Array, kind: Kind): string => {
  const hash = Canonical.fingerprint(data)
  return kind === "Tree" ? ofTree(hash) : hash
}

const start = (rules = published) => new Cluster(nodes, { snapshotsBy: "application", rules })

/** Executes as many batches as a checkpoint needs, without the replicas that are absent. */
const load = (cluster: Cluster, from: number, present: ReadonlyArray<number> = [0, 1, 2, 3]): void => {
  for (let i = 0; i < interval; i++) {
    cluster.request(0, put(`${from + i}`))
    cluster.settle((a, b) => present.includes(a) && present.includes(b))
  }
}

/** The application of a replica makes the image for which the replica waits. */
const make = (cluster: Cluster, place: number, chosen: Kind): void => {
  const { due } = cluster.at(place)
  const data = machine.encode(due!.image)
  const digest = digestOf(data, chosen)
  cluster.request(place, { _tag: "SnapshotMade", index: due!.index, data, digest })
}

const stable = (cluster: Cluster, place: number) => cluster.at(place).durable.checkpoint

describe("a checkpoint whose image the application makes", () => {
  it("is signed when the image is complete, and the replica executes meanwhile", () => {
    const cluster = start()
    load(cluster, 0)
    load(cluster, 4)
    expect(cluster.at(1)).toMatchObject({ executed: 8, checkpoints: [], due: { index: 4 } })
    for (const place of [0, 1, 2]) make(cluster, place, "Whole")
    cluster.settle()
    expect(stable(cluster, 0)).toMatchObject({
      sequence: 4,
      vouchers: [{ signer: "n1" }, { signer: "n2" }, { signer: "n3" }]
    })
    expect(cluster.at(0).due?.index).toBe(8)
    // the last one learns that its state is proved, and has no other use for the image than to keep it
    expect(stable(cluster, 3).sequence).toBe(0)
    make(cluster, 3, "Whole")
    expect(stable(cluster, 3).sequence).toBe(4)
    expect(cluster.replies.filter(({ reply }) => reply._tag === "SnapshotKept").map(({ node }) => node).toSorted())
      .toEqual(nodes)
  })

  it("delays commands if it takes too long, and no replica suspects the primary for it", () => {
    const cluster = start()
    load(cluster, 0)
    load(cluster, 4)
    cluster.request(1, put("waits"))
    const blame = () => {
      for (const place of [0, 1, 2, 3]) {
        cluster.fire(place, "status")
        cluster.settle()
        if ("progress" in cluster.timers[place]!) cluster.fire(place, "progress")
      }
      cluster.settle()
      return cluster.at(1).isDoubting || cluster.at(1).durable.view > 0
    }
    expect(cluster.at(1).executed).toBe(8) // the high watermark
    expect(blame()).toBe(false)
    expect(cluster.timers[1]).toHaveProperty("progress")
    for (const place of [0, 1, 2]) make(cluster, place, "Whole")
    cluster.settle()
    expect(cluster.at(1)).toMatchObject({ executed: 9, waiting: [] })
  })

  it("is requested again after a crash, and again has the digest that the replica signed", () => {
    const cluster = start()
    load(cluster, 0)
    const { due, durable } = cluster.at(2)
    cluster.restart(2)
    expect(cluster.at(2).durable).toEqual(durable)
    expect(machine.encode(cluster.at(2).due!.image)).toEqual(machine.encode(due!.image))
  })

  it("accepts no image of another checkpoint, and each image only once", () => {
    const cluster = start()
    load(cluster, 0)
    const before = cluster.at(0)
    const data = machine.encode(before.due!.image)
    cluster.request(0, { _tag: "SnapshotMade", index: 8, data, digest: digestOf(data, "Whole") })
    expect(cluster.at(0)).toBe(before)
    make(cluster, 0, "Whole")
    const after = cluster.at(0)
    cluster.request(0, { _tag: "SnapshotMade", index: 4, data, digest: digestOf(data, "Tree") })
    expect(cluster.at(0)).toBe(after)
    expect(cluster.replies.at(-1)?.reply).toEqual({ _tag: "SnapshotUnwanted" })
  })
})

describe("the kind of the digest", () => {
  it("may be another one in a stored certificate: the replicas go on with the next checkpoint", () => {
    const cluster = start()
    load(cluster, 0)
    // before the upgrade, only two replicas have received a quorum of signatures
    for (const place of [0, 1, 2]) make(cluster, place, "Whole")
    cluster.settle((_, to) => to < 2)
    for (const place of [2, 3]) cluster.restart(place)
    for (const place of [2, 3]) make(cluster, place, "Tree")
    for (let i = 0; i < 8; i++) {
      for (const place of [0, 1, 2, 3]) cluster.fire(place, "status")
      cluster.settle()
    }
    load(cluster, 4)
    for (const place of [0, 1, 2, 3]) make(cluster, place, "Tree")
    cluster.settle()
    const config = configOf(nodes[0]!, { nodes })
    for (const place of [0, 1, 2, 3]) {
      expect(stable(cluster, place).sequence).toBe(2 * interval)
      expect(isStable(config, stable(cluster, place))).toBe(true)
    }
    expect(cluster.events.filter(({ event }) => event._tag === "Evidence")).toEqual([])
  })

  it("is part of the statement: a replica that signs two states with the same kind is accused", () => {
    const cluster = start()
    load(cluster, 0)
    const say = (digest: string) => {
      const signature = symbolic(nodes[3]!).sign(`Checkpoint ${statementOf({ sequence: 4, digest }).view} 4 ${digest}`)
      cluster.say(nodes[3]!, 0, { _tag: "Checkpoint", sequence: 4, digest, signature })
    }
    const accused = () => cluster.events.filter(({ event }) => event._tag === "Evidence").length
    say("one")
    say(ofTree("one"))
    expect(accused()).toBe(0)
    const statement = (digest: string) => ({ ...statementOf({ sequence: 4, digest }), signature: "" })
    expect(published.isConflict(statement("one"), statement(ofTree("one")))).toBe(false)
    say("other")
    expect(accused()).toBe(1)
  })
})

describe("the state of another replica", () => {
  /** The last replica missed two checkpoints. Returns the events with which it asks for a restoration. */
  const fallBehind = (rules = published) => {
    const cluster = start(rules)
    const others = [0, 1, 2]
    for (const from of [0, 4]) {
      load(cluster, from, others)
      for (const place of others) make(cluster, place, "Tree")
      cluster.settle((a, b) => a !== 3 && b !== 3)
    }
    const fetch = () => {
      for (let i = 0; i < 4 && cluster.at(3).arrived === undefined; i++) {
        for (const place of [0, 1, 2, 3]) cluster.fire(place, "status")
        cluster.settle()
      }
      return cluster.at(3).arrived!
    }
    return { cluster, fetch }
  }

  const restore = (cluster: Cluster, index: number, data: Uint8Array): void => {
    const image = machine.decode(data)
    const digest = digestOf(machine.encode(image), kindOf(cluster.at(3).transfer!.checkpoint.digest))
    cluster.request(3, { _tag: "SnapshotRestored", index, image, data, digest })
  }

  it("is restored by the application, and installed if it has the proved digest", () => {
    const { cluster, fetch } = fallBehind()
    const { snapshot: { data, index } } = fetch()
    restore(cluster, index, data)
    expect(cluster.at(3)).toMatchObject({ executed: 8, arrived: undefined, transfer: undefined })
    expect(cluster.at(3).machine).toEqual(cluster.at(0).machine)
  })

  it("is followed at once by the batches after its checkpoint", () => {
    const { cluster, fetch } = fallBehind()
    const { snapshot: { data, index } } = fetch()
    cluster.request(0, put("later"))
    cluster.settle((_, to) => to !== 3)
    restore(cluster, index, data)
    cluster.settle()
    expect(cluster.at(3).executed).toBe(9)
  })

  it("comes from another source if the first one lied, or sent an unreadable state", () => {
    const lie = (rules = published) => {
      const { cluster, fetch } = fallBehind(rules)
      const { from, snapshot: { data, index } } = fetch()
      const { sessions, state } = machine.decode(data)
      restore(
        cluster,
        index,
        machine.encode({ sessions, state: machine.apply(state, { _tag: "Put", key: "k", value: "lie" }).state })
      )
      return { cluster, fetch, from }
    }
    const { cluster, fetch, from } = lie()
    expect(cluster.at(3).executed).toBe(0)
    const second = fetch()
    expect(second.from).not.toBe(from)
    cluster.request(3, { _tag: "SnapshotLost", index: second.snapshot.index })
    const third = fetch()
    expect(third.from).not.toBe(second.from)
    restore(cluster, third.snapshot.index, third.snapshot.data)
    expect(cluster.at(3).machine).toEqual(cluster.at(0).machine)
    // without the comparison, the replica accepts the false state
    expect(lie(planted("B20-state-unchecked").rules).cluster.at(3).executed).toBe(8)
  })

  it("comes from another source if the first one takes too long", () => {
    const { cluster, fetch } = fallBehind()
    const first = fetch()
    const wait = (timers: number) => {
      for (let i = 0; i < timers && cluster.at(3).arrived?.from === first.from; i++) cluster.fire(3, "status")
    }
    wait(200)
    expect(cluster.at(3).arrived).toBe(first)
    wait(100)
    expect(cluster.at(3).arrived).toBeUndefined()
    const second = fetch()
    expect(second.from).not.toBe(first.from)
    restore(cluster, second.snapshot.index, second.snapshot.data)
    expect(cluster.at(3).executed).toBe(8)
  })

  it("comes from another source if the first one sent more than the whole state, and then nothing", () => {
    const { cluster, fetch } = fallBehind()
    for (const place of [0, 1, 2]) cluster.fire(place, "status")
    for (let i = 0; i < 4 && cluster.at(3).transfer?.received !== 5_000; i++) {
      cluster.fire(3, "status")
      cluster.settle((_, __, { message }) => message._tag !== "Image")
      cluster.say(nodes[1]!, 3, { _tag: "Image", sequence: 8, size: 9_000, offset: 0, data: new Uint8Array(5_000) })
    }
    expect(cluster.at(3).transfer?.received).toBe(5_000)
    const { from, snapshot: { data, index } } = fetch()
    expect(from).not.toBe(nodes[1])
    restore(cluster, index, data)
    expect(cluster.at(3).executed).toBe(8)
  })

  it("is not fetched while the replica waits for its own image at the high watermark", () => {
    const cluster = start()
    for (const from of [0, 4, 8]) {
      load(cluster, from)
      for (const place of [0, 1, 2]) make(cluster, place, "Tree")
      cluster.settle()
    }
    for (let i = 0; i < 4; i++) {
      cluster.fire(3, "status")
      cluster.settle()
    }
    expect(cluster.at(3)).toMatchObject({ executed: 8, transfer: { checkpoint: { sequence: 12 } }, arrived: undefined })
  })

  it("is not installed if the replica has reached the checkpoint meanwhile", () => {
    const cluster = start()
    const late: Array<Letter> = []
    const hears: Hears = (_, to, letter) => {
      const isLate = to === 3 && (letter.message._tag === "Commit" || letter.message._tag === "Executed")
      if (isLate) late.push(letter)
      return !isLate
    }
    for (let i = 0; i < 2 * interval; i++) {
      cluster.request(0, put(`${i}`))
      cluster.settle(hears)
    }
    for (const place of [0, 1, 2]) make(cluster, place, "Tree")
    for (let i = 0; i < 4 && cluster.at(3).arrived === undefined; i++) {
      cluster.fire(3, "status")
      cluster.settle(hears)
    }
    const { snapshot: { data, index } } = cluster.at(3).arrived!
    for (const { from, message } of late) cluster.say(from, 3, message)
    expect(cluster.at(3)).toMatchObject({ executed: 8, images: [{ sequence: 4 }, { sequence: 8 }] })
    restore(cluster, index, data)
    expect(cluster.replies.at(-1)).toEqual({ node: nodes[3], reply: { _tag: "SnapshotUnwanted" } })
    expect(cluster.at(3)).toMatchObject({ executed: 8, images: [{ sequence: 4 }, { sequence: 8 }] })
    make(cluster, 3, "Tree")
    expect(stable(cluster, 3).sequence).toBe(4)
  })
})
