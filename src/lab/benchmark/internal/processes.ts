/** The place `processes`: one process for each node, on loopback TCP and in a temporary folder on a disk. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { generateKeyPairSync } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { generateSecret } from "../../../cluster/input/userFiles.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Fault, Variant } from "./definition.js"
import { folderOnDisk } from "./disk.js"
import { NodeProcess } from "./NodeProcess.js"
import type { Links, Placement } from "./orders.js"
import { freePorts } from "./ports.js"
import { ended, type Reaper, startReaper } from "./reaper.js"
import { inTurns, type Open, type Target } from "./Target.js"

const startSeconds = 60

/** The nodes are asked for their leader this many times, because an election may be going on. */
const leaderPolls = 50

export const open: Open = (variant, { file }) =>
  Effect.gen(function*() {
    if (file === undefined) {
      return yield* Effect.fail(
        new Error("each process imports the benchmark: run synod bench FILE, or name its module in the option file")
      )
    }
    const disk = yield* Effect.try({ try: () => folderOnDisk(), catch: (error) => error as Error }) // it throws no other
    const reaper = yield* Effect.acquireRelease(
      Effect.sync(() => startReaper(disk)),
      ({ close }) => Effect.promise(close)
    )
    const ports = yield* Effect.promise(() => freePorts(variant.nodes.length))
    writeFileSync(programIn(reaper), programOf(file))
    writeKeys(join(reaper.folder, "keys"), variant.nodes)

    const crash = yield* Deferred.make<never, Error>()
    const common = {
      variant: variant.name,
      ports: Object.fromEntries(variant.nodes.map((node, index) => [node, ports[index]!])),
      secret: generateSecret(),
      folder: reaper.folder
    }
    const nodes = new Nodes(variant, common, reaper, (error) => Effect.runSync(Deferred.fail(crash, error)))
    yield* Effect.addFinalizer(() => Effect.sync(() => nodes.close()))
    for (const node of variant.nodes) nodes.start(node)
    yield* Effect.raceFirst(nodes.untilUp, Microtask.awaitDeferred(crash))

    // a node that repeats chooses the numbers of operations, which neither its peers nor its successor would know
    const isAlone = variant.nodes.length === 1 && variant.faults.length === 0 && variant.event === undefined
    return {
      begin: isAlone
        ? (n, onEnd, repeatMillis) => nodes.get(variant.nodes[0]!).call("operation", n, onEnd, repeatMillis)
        : inTurns(variant, () => nodes.up, (node, part, n, onEnd) => nodes.get(node).call(part, n, onEnd)),
      inject: (fault) => nodes.inject(fault),
      usage: nodes.usage,
      crashed: Microtask.awaitDeferred(crash)
    }
  })

const programIn = ({ folder }: Reaper): string => join(folder, "node.mjs")

/** The benchmark carries the function that runs a node, so the process has only the user's copy of Synod. */
const programOf = (file: string): string => `
process.on("disconnect", () => process.exit(1))
process.setSourceMapsEnabled(true)
const placement = await new Promise((resolve) => process.once("message", resolve))
const { default: benchmark } = await import(${JSON.stringify(file.startsWith("file:") ? file : pathToFileURL(file))})
if (benchmark?._tag !== "Benchmark") throw new Error("the default export of the file is no Benchmark")
await benchmark.serve(placement)
`

/** Only the layer knows whether it runs PBFT, so each node gets keys. */
const writeKeys = (folder: string, nodes: ReadonlyArray<string>): void => {
  mkdirSync(folder)
  for (const node of nodes) {
    const { privateKey, publicKey } = generateKeyPairSync("ed25519")
    writeFileSync(join(folder, `${node}.key`), privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 })
    writeFileSync(join(folder, `${node}.pub`), publicKey.export({ type: "spki", format: "pem" }))
  }
}

/** The processes of a variant, and the faults that are in force. */
class Nodes {
  private readonly present = new Map<string, NodeProcess>()
  /** Has the killed ones too, whose usage still counts. */
  private readonly all: Array<NodeProcess> = []
  private readonly linkFaults = new Set<{ readonly cut?: string; readonly delayMillis?: number }>()
  private isClosed = false

  constructor(
    private readonly variant: Variant,
    private readonly common: Omit<Placement, "node">,
    private readonly reaper: Reaper,
    private readonly onCrash: (error: Error) => void
  ) {}

  get(node: string): NodeProcess {
    return this.present.get(node)!
  }

  /** The nodes that take turns: those without a fault. */
  get up(): ReadonlyArray<string> {
    const { cut } = this.links
    return this.variant.nodes.filter((node) => this.get(node).state === "up" && !cut.includes(node))
  }

  start(node: string): void {
    if (this.isClosed) return
    const listener = { onReady: () => this.sendLinks(), onCrash: this.onCrash }
    const started = new NodeProcess(programIn(this.reaper), { ...this.common, node }, listener)
    this.reaper.adopt(started.child)
    this.present.set(node, started)
    this.all.push(started)
  }

  /** The reaper ends the processes, with those that they have started. */
  close(): void {
    this.isClosed = true
    for (const one of this.all) one.state = "down"
  }

  readonly untilUp: Effect.Effect<void, Error> = Effect.gen({ self: this }, function*() {
    for (let poll = 0; poll < startSeconds * 50; poll++) {
      if (this.up.length === this.variant.nodes.length) return
      yield* Effect.sleep(20)
    }
    const late = this.variant.nodes.find((node) => !this.up.includes(node))!
    const { output } = this.get(late)
    return yield* Effect.fail(new Error(`the node ${late} is not ready after ${startSeconds} s\n${output}`))
  })

  /** A node that is not up, or does not answer, counts with its last known usage. */
  readonly usage: Target["usage"] = Effect.gen({ self: this }, function*() {
    const up = this.all.filter((one) => one.state === "up")
    yield* Effect.forEach(up, (one) => ask(one, "usage"), { concurrency: "unbounded", discard: true })
    return {
      cpuMillis: this.all.reduce((sum, one) => sum + one.cpuMillis, 0),
      peakBytes: Math.max(...this.all.map((one) => one.peakBytes))
    }
  })

  inject(fault: Fault): ReturnType<Target["inject"]> {
    return Effect.gen({ self: this }, function*() {
      if ("delay" in fault) {
        const delayMillis = clampedMillis(fault.delay)
        return { text: `delay ${delayMillis} ms`, end: this.addLinkFault({ delayMillis }) }
      }
      const given = "kill" in fault ? fault.kill : "pause" in fault ? fault.pause : fault.cut
      const isLeader = given === "leader"
      const node = isLeader ? yield* this.leader : given
      const name = isLeader ? `${node}, the leader` : node
      if ("cut" in fault) return { text: `cut ${name}`, end: this.addLinkFault({ cut: node }) }
      return "kill" in fault ? { text: `kill ${name}`, end: this.kill(node) } : {
        text: `pause ${name}`,
        end: this.pause(this.get(node))
      }
    })
  }

  private kill(node: string): Effect.Effect<void> {
    const victim = this.get(node)
    victim.kill()
    return Effect.gen({ self: this }, function*() {
      yield* Effect.promise(() => ended(victim.child))
      if (this.get(node) === victim) this.start(node)
      // without a majority, the node becomes ready only when a further fault has ended
      for (let poll = 0; poll < 100 && this.get(node).state === "starting"; poll++) yield* Effect.sleep(100)
    })
  }

  private pause(victim: NodeProcess): Effect.Effect<void> {
    if (victim.state === "up") victim.state = "paused"
    victim.child.kill("SIGSTOP")
    return Effect.sync(() => {
      if (victim.state === "paused") victim.state = "up"
      victim.child.kill("SIGCONT")
    })
  }

  private addLinkFault(fault: { readonly cut?: string; readonly delayMillis?: number }): Effect.Effect<void> {
    this.linkFaults.add(fault)
    this.sendLinks()
    return Effect.sync(() => {
      this.linkFaults.delete(fault)
      this.sendLinks()
    })
  }

  private get links(): Links {
    const faults = [...this.linkFaults]
    return {
      cut: faults.flatMap((fault) => fault.cut ?? []),
      delayMillis: faults.reduce((sum, fault) => sum + (fault.delayMillis ?? 0), 0)
    }
  }

  private sendLinks(): void {
    for (const one of this.present.values()) {
      if (one.state === "up" || one.state === "paused") one.send({ _tag: "links", links: this.links })
    }
  }

  /** A node that was cut off may still think that it leads, so the highest term counts. */
  private readonly leader: Effect.Effect<string, Error> = Effect.gen({ self: this }, function*() {
    for (let poll = 0; poll < leaderPolls; poll++) {
      const up = this.up
      const terms = yield* Effect.forEach(up, (node) => termOf(this.get(node)), { concurrency: "unbounded" })
      const highest = Math.max(...terms)
      if (highest >= 0) return up[terms.indexOf(highest)]!
      yield* Effect.sleep(100)
    }
    return yield* Effect.fail(new Error("no node leads a replicated service: name a node in the fault"))
  })
}

/** A node that does not answer counts as a follower. */
const termOf = (node: NodeProcess): Effect.Effect<number> => Effect.map(ask(node, "term"), (term) => Number(term ?? -1))

/** Returns the answer of a node, or `undefined` if it gives none within a second. */
const ask = (node: NodeProcess, question: "term" | "usage"): Effect.Effect<unknown> =>
  Effect.raceFirst(
    Microtask.callback<unknown>((resume) =>
      Effect.sync(
        node.call(
          question,
          0,
          (outcome) => resume(Effect.succeed(outcome._tag === "Done" ? outcome.result : undefined))
        )
      )
    ),
    Effect.as(Effect.sleep(1_000), undefined)
  )
