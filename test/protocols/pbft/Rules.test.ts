/**
 * The rules of PBFT. Each has a story that ends differently with the planted bug. The simulator finds the other bugs of
 * `PbftBugs` (`test/lab/simulation/PbftKeyValue.slow.test.ts`).
 */
import { describe, expect, it } from "@effect/vitest"
import { planted } from "synod/lab/catalogue/checked/PbftBugs"
import { machine } from "synod/protocols/key-value/KeyValue"
import { symbolic } from "synod/protocols/pbft/Authenticator"
import * as Certificates from "synod/protocols/pbft/Certificates"
import { genesis } from "synod/protocols/pbft/Durable"
import { countTimer, noBackoff } from "synod/protocols/pbft/internal/backoff"
import type { Rules } from "synod/protocols/pbft/Rules"
import { published } from "synod/protocols/pbft/Rules"
import type { NewView, Prepared, ViewChange } from "synod/protocols/pbft/Types"
import { Cluster, configOf, names, put } from "./cluster.js"
import { twins } from "./twins.js"

const nodes = names(4)
const configs = (rules: Rules) => nodes.map((node) => configOf(node, { nodes, rules }))

const proposal = (rules: Rules, sequence: number, view = 0) => {
  const config = configs(rules)[view]!
  const digest = config.nullDigest
  return { view, sequence, digest, signature: Certificates.sign(config, "PrePrepare", view, sequence, digest) }
}

const change = (rules: Rules, signer: number, claims: Partial<ViewChange>): ViewChange => {
  const config = configs(rules)[signer]!
  const content = { checkpoint: genesis, prepared: [], ...claims }
  const signature = Certificates.sign(
    config,
    "ViewChange",
    claims.view ?? 1,
    0,
    Certificates.changeDigest(config, content)
  )
  return { view: 1, signer: nodes[signer]!, signature, ...content }
}

/** The law that each planted bug breaks. Returns whether it holds under the given rules. */
const laws: { readonly [bug: string]: (rules: Rules) => boolean } = {
  "B1-too-few-replicas": (rules) => {
    const { quorum } = rules.quorums(names(5), 1)
    return quorum._tag === "Threshold" && quorum.size === 4
  },
  "B7-lowest-view": ({ outset }) => {
    const claim = (view: number, digest: string): Prepared => ({
      view,
      sequence: 1,
      digest,
      signature: "",
      prepares: []
    })
    const changes = [claim(1, "old"), claim(2, "new"), claim(0, "oldest")]
      .map((one, i) => change(published, i, { prepared: [one] }))
    return outset(changes, "null").digests.join() === "new"
  },
  "B8-checkpoint-believed": (rules) =>
    !Certificates.isValidChange(
      configs(rules)[1]!,
      change(rules, 0, { checkpoint: { sequence: 8, digest: "mine", vouchers: [] } })
    ),
  "B9-patience-constant": ({ patience }) => patience(100, 3) === 800,
  "B10-joins-nobody": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    for (const signer of [1, 2]) {
      cluster.say(nodes[signer]!, 3, { _tag: "ViewChange", change: change(rules, signer, {}) })
    }
    return cluster.at(3).durable.leaving?.view === 1
  },
  "B11-patience-not-renewed": ({ isProgress }) => isProgress({ order: 1 }, { order: 2 }),
  "B13-votes-before-the-view": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    cluster.request(2, { _tag: "Read" })
    for (const place of [2, 2, 3]) cluster.fire(place, "status")
    cluster.settle((from, to) => from > 1 && to > 1)
    for (const place of [2, 3]) cluster.fire(place, "progress")
    cluster.settle((from, to) => from > 1 && to > 1)
    expect(cluster.at(2).durable.leaving?.view).toBe(1)
    cluster.say(nodes[1]!, 2, { _tag: "PrePrepare", proposal: proposal(rules, 1, 1), batch: [] })
    return cluster.at(2).durable.slots.length === 0
  },
  "B14-no-watermarks": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    cluster.say(nodes[0]!, 1, { _tag: "PrePrepare", proposal: proposal(rules, 9), batch: [] })
    return cluster.at(1).durable.slots.length === 0
  },
  "B16-primary-counted-twice": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    const { digest, sequence, view, ...rest } = proposal(rules, 1)
    const signature = Certificates.sign(configs(rules)[0]!, "Prepare", view, sequence, digest)
    cluster.say(nodes[0]!, 1, { _tag: "PrePrepare", proposal: { digest, sequence, view, ...rest }, batch: [] })
    cluster.say(nodes[0]!, 1, { _tag: "Prepare", view, sequence, digest, signature })
    return cluster.at(1).durable.slots[0]?.prepared === undefined
  },
  "B20-state-unchecked": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    const withoutLast = (from: number, to: number) => from < 3 && to < 3
    for (let i = 0; i < 4; i++) {
      cluster.request(0, { _tag: "Read" })
      cluster.settle(withoutLast)
    }
    const { checkpoint } = cluster.at(0).durable
    expect(checkpoint.sequence).toBe(4)
    cluster.say(nodes[0]!, 3, { _tag: "Stable", checkpoint })
    for (const _ of [1, 2]) cluster.fire(3, "status")
    const data = machine.encode({
      state: machine.apply(machine.initial, { _tag: "Put", key: "k", value: "a lie" }).state,
      sessions: []
    })
    for (const from of nodes.slice(0, 3)) {
      cluster.say(from, 3, { _tag: "Image", sequence: 4, size: data.length, offset: 0, data })
    }
    return cluster.at(3).machine.get("k") === undefined
  },
  "B22-committed-by-few": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    cluster.request(0, { _tag: "Read" })
    cluster.settle((from, to, { message }) => message._tag !== "Commit" || (from === 0 && to === 1))
    expect(cluster.at(1).durable.slots[0]?.prepared).toBeDefined()
    return cluster.at(1).executed === 0
  },
  "B22-view-by-few": (rules) => {
    const cluster = new Cluster(nodes, { rules })
    const apart = (from: number, to: number) => from % 3 !== 0 && to % 3 !== 0
    cluster.request(1, { _tag: "Read" })
    for (const place of [1, 1, 2]) cluster.fire(place, "status")
    cluster.settle(apart)
    for (const place of [1, 2]) cluster.fire(place, "progress")
    cluster.settle(apart)
    expect(cluster.at(1).durable.leaving ?? cluster.at(1).durable.entered).toBeDefined()
    return cluster.at(1).durable.entered === undefined
  },
  "B23-evidence-across-views": (rules) => {
    const [config] = configs(rules)
    const statement = (view: number, digest: string) => ({
      kind: "Prepare" as const,
      view,
      sequence: 1,
      digest,
      signature: symbolic(nodes[0]!).sign(Certificates.textOf({ kind: "Prepare", view, sequence: 1, digest }))
    })
    const evidence = {
      _tag: "Equivocation",
      signer: nodes[0]!,
      one: statement(0, "a"),
      other: statement(1, "b")
    } as const
    expect(Certificates.isSound(config!, { ...evidence, other: statement(0, "b") })).toBe(true)
    return !Certificates.isSound(config!, evidence)
  }
}

describe("rules of PBFT", () => {
  it.each(Object.keys(laws))("%s: the rule holds, and the planted bug violates it", (bug) => {
    expect(laws[bug]!(published)).toBe(true)
    expect(laws[bug]!(planted(bug).rules!)).toBe(false)
  })

  it("fewer than 3f + 1 replicas, or one of them twice, are refused", () => {
    expect(() => configOf(nodes[0]!, { nodes: nodes.slice(1), faults: 1 })).toThrow(RangeError)
    expect(() => configOf(nodes[0]!, { nodes: [...nodes, nodes[0]!] })).toThrow(RangeError)
  })

  it("a command is executed at all replicas, and f + 1 of them answer it", () => {
    const cluster = new Cluster(nodes)
    cluster.request(1, { _tag: "OpenSession" })
    cluster.settle()
    const [{ reply }] = cluster.replies as [typeof cluster.replies[0]]
    expect(reply._tag).toBe("SessionOpened")
    cluster.request(1, put("a", reply._tag === "SessionOpened" ? reply.session : 0))
    cluster.settle()
    expect(cluster.replies.at(-1)?.reply).toMatchObject({ _tag: "Applied" })
    for (const { state } of cluster.places) expect(state.machine.get("k")).toBe("a")
  })

  it("law: the size of a batch is limited, so that it fits a message; a larger command is sent alone", () => {
    const cluster = new Cluster(nodes, {
      maxBatch: 8,
      maxInflight: 1,
      checkpointEvery: 16,
      window: 32,
      maxBatchBytes: 10,
      sizeOf: (command) => "value" in command ? command.value.length : 0
    })
    cluster.request(0, { _tag: "OpenSession" })
    cluster.settle()
    const { reply } = cluster.replies[0]!
    const session = reply._tag === "SessionOpened" ? reply.session : 0
    const values = ["12345", "12345", "1", "larger than the bound", "1"]
    values.forEach((value, i) => cluster.request(0, put(value, session, i + 1)))
    cluster.settle()
    const sizes = cluster.at(1).durable.slots.map(({ batches }) => batches[0]?.batch.length)
    expect(sizes).toEqual([1, 1, 2, 1, 1])
  })

  it("only the replica that opened a session can use it", () => {
    const cluster = new Cluster(nodes)
    cluster.request(1, { _tag: "OpenSession" })
    cluster.settle()
    const [{ reply }] = cluster.replies as [typeof cluster.replies[0]]
    cluster.request(2, put("a", reply._tag === "SessionOpened" ? reply.session : 0))
    cluster.settle()
    expect(cluster.replies.at(-1)?.reply).toEqual({ _tag: "SessionExpired" })
    expect(cluster.at(1).machine.get("k")).toBeUndefined()
  })

  it("a primary that proposes two batches for one sequence number is detected, with evidence", () => {
    const cluster = new Cluster(nodes)
    const config = configs(published)[0]!
    const order = { origin: nodes[0]!, id: 7 as never, operation: { _tag: "Read" } } as const
    const batch = [{ ...order, signature: config.authenticator.sign(Certificates.orderText(config, order)) }]
    const digest = Certificates.batchDigest(config, batch)
    const signature = Certificates.sign(config, "PrePrepare", 0, 1, digest)
    cluster.say(nodes[0]!, 1, { _tag: "PrePrepare", proposal: proposal(published, 1), batch: [] })
    cluster.say(nodes[0]!, 1, { _tag: "PrePrepare", proposal: { view: 0, sequence: 1, digest, signature }, batch })
    const evidence = cluster.events.flatMap(({ event }) => event._tag === "Evidence" ? [event.evidence] : [])
    expect(evidence).toMatchObject([{ _tag: "Equivocation", signer: nodes[0]! }])
    expect(Certificates.isSound(configs(published)[3]!, evidence[0]!)).toBe(true)
  })
})

describe("patience with a view", () => {
  /** Three of four leave view 0, and the last one has heard of all of them. */
  const leaving = () => {
    const cluster = new Cluster(nodes)
    for (const signer of [0, 1, 2]) {
      cluster.say(nodes[signer]!, 3, { _tag: "ViewChange", change: change(published, signer, {}) })
    }
    expect(cluster.at(3).durable.leaving?.view).toBe(1)
    return cluster
  }

  /** The message with which the primary of view 1 begins it. */
  const beginning = (proposals: ReadonlyArray<ReturnType<typeof proposal>>): NewView => {
    const [, config] = configs(published)
    const content = { changes: [0, 1, 2].map((signer) => change(published, signer, {})), proposals }
    const digest = Certificates.newViewDigest(config!, content)
    return { view: 1, signature: Certificates.sign(config!, "NewView", 1, 0, digest), ...content }
  }

  it("is not reduced by commands of the previous view, because the replica would then leave the next view alone", () => {
    const cluster = new Cluster(nodes)
    cluster.request(3, { _tag: "Read" })
    cluster.settle((_, to, { message }) => to < 3 || message._tag === "PrePrepare")
    const digest = cluster.at(0).durable.slots[0]!.executed!
    for (const signer of [1, 2]) {
      cluster.say(nodes[signer]!, 3, { _tag: "ViewChange", change: change(published, signer, {}) })
    }
    for (const from of nodes.slice(1, 3)) cluster.say(from, 3, { _tag: "Executed", sequence: 1, digest })
    expect(cluster.at(3)).toMatchObject({ executed: 1, failures: 1, durable: { leaving: { view: 1 } } })
  })

  it("also spaces the repeated messages, more with each view that has failed", () => {
    const sendingTimers = (view: number) => {
      const cluster = new Cluster(nodes)
      for (let next = 1; next <= view; next++) {
        for (const signer of [1, 2]) {
          cluster.say(nodes[signer]!, 3, { _tag: "ViewChange", change: change(published, signer, { view: next }) })
        }
      }
      return Array.from({ length: 17 }, (_, i) => i).filter(() => {
        let hasSent = false
        cluster.fire(3, "status")
        cluster.settle((_from, _to, { message }) => (hasSent ||= message._tag === "Status", false))
        return hasSent
      })
    }
    expect(sendingTimers(0)).toHaveLength(17)
    expect(sendingTimers(2)).toEqual([0, 1, 2, 4, 8, 12, 16])
    expect(sendingTimers(6)).toEqual([0, 1, 2, 4, 8, 16])
  })

  it.each([["an idle cluster", false, 10], ["a primary that is slow on purpose", true, 120]])(
    "loses a doubling with %s",
    (_, isWaiting, patiences) => {
      const [config] = configs(published)
      const pace = { failures: 3, backoff: { ...noBackoff, kept: isWaiting ? 3 : 0 }, executed: 0, told: 0 }
      for (let millis = 0; millis < patiences * config!.patience; millis += config!.statusInterval) {
        expect(pace.failures).toBe(3)
        countTimer(config!, pace, isWaiting)
      }
      expect(pace.failures).toBe(2)
    }
  )

  it("ends immediately if f + 1 replicas know that the primary started the view with a lie", () => {
    const cluster = leaving()
    cluster.say(nodes[1]!, 3, { _tag: "NewView", newView: beginning([proposal(published, 1, 1)]) })
    expect(cluster.at(3)).toMatchObject({ isDoubting: true, durable: { leaving: { view: 1 } } })
    const status = { _tag: "Status", view: 1, isActive: false, reached: 0, isAsking: false } as const
    cluster.say(nodes[2]!, 3, { ...status, isDoubting: true })
    expect(cluster.at(3).durable.leaving?.view).toBe(2)
  })

  it("starts again with the new view, also at a node that suspected the last one", () => {
    const cluster = new Cluster(nodes)
    cluster.request(3, { _tag: "Read" })
    cluster.fire(3, "progress")
    expect(cluster.at(3).isDoubting).toBe(true)
    cluster.say(nodes[1]!, 3, { _tag: "NewView", newView: beginning([]) })
    expect(cluster.at(3)).toMatchObject({ isDoubting: false, durable: { view: 1, leaving: undefined } })
  })

  it("starts again with the view if its primary lied only to this replica", () => {
    const cluster = leaving()
    for (const lie of [[proposal(published, 1, 1)], []]) {
      cluster.say(nodes[1]!, 3, { _tag: "NewView", newView: beginning(lie) })
    }
    expect(cluster.at(3)).toMatchObject({ isDoubting: false, durable: { view: 1, leaving: undefined } })
  })
})

describe("twins", () => {
  it("4 replicas, one of which runs twice, in every partition during 2 views: all execute the same batches", () => {
    const { executed, found, scenarios } = twins({ count: 4, twin: 0, views: 2 })
    expect(found).toBeUndefined()
    expect(scenarios).toBe(272)
    expect(executed).toBeGreaterThan(200)
  })

  it.each(["B1-too-few-replicas", "B22-prepared-by-few", "B22-view-by-few"])(
    "with the planted bug %s they disagree",
    (bug) => {
      const count = bug.startsWith("B1-") ? 3 : 4
      expect(twins({ count, twin: 0, views: 2, rules: planted(bug).rules! }).found).toBeDefined()
    }
  )
})
