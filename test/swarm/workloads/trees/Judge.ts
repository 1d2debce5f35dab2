/** Judges the starts, ends, crashes and messages of one tree. The header of `trees.ts` states the laws. */
import * as Cause from "effect/Cause"
import { ActorFailed } from "../../../../src/actor/ActorError.js"
import type { LifecycleEvent } from "../../../../src/actor/ActorSystem.js"
import type { Run } from "../../Workload.js"
import { ancestors, type Node, subtree, type Supervisor, type Worker } from "./shape.js"

export const rareEvents = {
  nested: "trees: a nested group gives up",
  owned: "trees: a group crashes the actor that has started it",
  root: "trees: the root gives up",
  refused: "trees: an ask fails because a restart waits for the asker"
}

/** What has happened since a group or a pool last began. */
class Epoch {
  /** How often each child has begun. */
  readonly begins = new Map<Node, number>()
  /** The injected crashes at or below each child. */
  readonly crashes = new Map<Node, number>()
  hasFailedStart = false
}

export class Judge {
  /** Set when the node of the tree ends. */
  isOver = false
  /** A paused node may pass any deadline. */
  wasPaused = false
  private readonly nodes: ReadonlyMap<string, Node>
  /** The actors that have an instance, whether it has crashed, and whether it has begun during a stop. */
  private readonly instances = new Map<Node, { hasCrashed: boolean; readonly drains: boolean }>()
  private readonly epochs = new Map<Node, Epoch>()
  private readonly begun = new Set<number>()
  private readonly denied = new Set<number>()
  private readonly told = new Set<number>()
  private readonly dead = new Set<number>()

  constructor(
    private readonly run: Run,
    /** Tells the trees of a run apart. */
    private readonly name: string,
    private readonly root: Supervisor,
    /** Whether the termination of an actor or a group has begun. A group then restarts only the children that drain. */
    private readonly isStopping: (node: Node) => boolean
  ) {
    this.nodes = new Map(subtree(root).map((node) => [node.path, node]))
  }

  nodeAt(path: string): Node {
    return this.nodes.get(path)!
  }

  tell(text: string): void {
    this.run.tell(`${this.name}: ${text}`)
  }

  violation(property: string, detail: string): void {
    if (!this.isOver && !this.wasPaused) this.run.violation(property, `${this.name}: ${detail}`)
  }

  onEvent({ _tag, address, cause }: LifecycleEvent): void {
    const node = this.nodeAt(address.path)
    if (node.kind === "actor") return
    this.tell(`${node.path}: ${_tag}`)
    const error = cause && Cause.squash(cause)
    const isOwnCrash = error instanceof ActorFailed && error.address.path === node.path
    if (_tag === "Failed" || isOwnCrash) this.onGiveUp(node)
    this.requireEnded("a group outlasts its children", `${node.path} is ${_tag}`, node.children)
    if (_tag !== "Started" && _tag !== "Restarted") return
    this.epochs.set(node, new Epoch())
    this.onChildBegins(node)
  }

  onBegin(node: Worker): void {
    this.tell(`${node.path} begins`)
    this.requireEnded("one instance at a time", `${node.path} begins`, [node])
    this.onChildBegins(node)
    this.instances.set(node, { hasCrashed: false, drains: [node, ...ancestors(node)].some(this.isStopping) })
  }

  onEnd(node: Worker): void {
    this.tell(`${node.path} ends`)
    const parent = node.parent as Supervisor
    // the crash of an actor with children may come from them
    const mayEndAlone = this.instances.get(node)?.hasCrashed === true || node.children.length > 0
    const isOrdered = parent.kind === "group" && (parent.strategy !== "one-for-one" || !mayEndAlone)
    this.requireEnded("stop order", `${node.path} ends`, node.children)
    if (isOrdered) this.requireYoungerEnded("stop order", node, "ends")
    this.instances.delete(node)
  }

  onCrash(node: Worker, where: "initial" | "handler"): void {
    this.tell(`${node.path} crashes in its ${where}`)
    const instance = this.instances.get(node)
    if (instance !== undefined) instance.hasCrashed = true
    for (const below of [node, ...ancestors(node)]) {
      const epoch = below.parent && this.epochs.get(below.parent)
      if (epoch === undefined) continue
      epoch.crashes.set(below, (epoch.crashes.get(below) ?? 0) + 1)
      epoch.hasFailedStart ||= where === "initial"
    }
  }

  onHandler(node: Worker, job: number): void {
    this.tell(`${node.path} handles job ${job}`)
    if (this.begun.has(job)) this.violation("at most once", `${node.path} handles job ${job} again`)
    if (!this.instances.has(node)) this.violation("one instance at a time", `${node.path} works without an instance`)
    this.begun.add(job)
  }

  onFailedAsk(
    job: number,
    { _tag, mayHaveRun, message }: { _tag: string; mayHaveRun: boolean; message: string }
  ): void {
    this.tell(`job ${job}: ${message}`)
    if (_tag === "AskTimeout") this.violation("prompt restarts and stops", `job ${job}: ${message}`)
    if (message.includes("is waiting for the asker")) this.run.count(rareEvents.refused)
    if (!mayHaveRun) this.denied.add(job)
  }

  onTold(job: number): void {
    this.told.add(job)
  }

  onDeadLetter(job: number): void {
    this.dead.add(job)
  }

  /** Returns an actor that has no instance. */
  findMissing(): Node | undefined {
    return subtree(this.root).find((node) => node.kind === "actor" && !this.instances.has(node))
  }

  /** Called when the root has terminated. */
  conclude(): void {
    this.requireEnded("no leak", "the root has terminated", [this.root])
    for (const job of this.denied.intersection(this.begun)) {
      this.violation("a request that has not run", `a handler has begun with job ${job}`)
    }
    for (const job of this.told.difference(this.begun).difference(this.dead)) {
      this.violation("no silent loss", `job ${job} is neither handled nor a dead letter`)
    }
  }

  private onChildBegins(node: Node): void {
    const { parent } = node
    if (parent === undefined || parent.kind === "actor") return
    const { begins } = this.epochs.get(parent)!
    begins.set(node, (begins.get(node) ?? 0) + 1)
    if (parent.strategy !== "one-for-one") this.requireYoungerEnded("start order", node, "begins")
    if (this.isStopping(parent)) return

    const late = parent.children.slice(0, parent.children.indexOf(node)).find((elder) => !begins.has(elder))
    if (late !== undefined) this.violation("start order", `${node.path} begins before ${late.path}`)
    const isSummed = parent.kind === "group" && parent.strategy === "one-for-one"
    const restarts = isSummed ? sum(begins.values()) - begins.size : begins.get(node)! - 1
    if (restarts > parent.intensity) this.violation("escalation", `${parent.path} has made ${restarts} restarts`)
  }

  private onGiveUp(node: Supervisor): void {
    const { crashes, hasFailedStart } = this.epochs.get(node)!
    const counted = node.kind === "pool" ? Math.max(0, ...crashes.values()) : sum(crashes.values())
    if (counted <= node.intensity && !hasFailedStart) {
      this.violation("escalation", `${node.path} gives up after ${counted} crashes`)
    }
    const { parent } = node
    this.run.count(rareEvents[parent === undefined ? "root" : parent.kind === "actor" ? "owned" : "nested"])
  }

  /** Law 46: what a restart has begun goes on beside the instances that a stop begins for their mailboxes. */
  private requireYoungerEnded(property: string, node: Node, what: string): void {
    const counts = (other: Node) => this.isStopping(node) || this.instances.get(other)?.drains === false
    this.requireEnded(property, `${node.path} ${what}`, youngerThan(node), counts)
  }

  private requireEnded(
    property: string,
    what: string,
    nodes: ReadonlyArray<Node>,
    counts?: (node: Node) => boolean
  ): void {
    const running = nodes.flatMap(subtree).find((node) => this.instances.has(node) && counts?.(node) !== false)
    if (running !== undefined) this.violation(property, `${what} while ${running.path} has an instance`)
  }
}

const youngerThan = (node: Node): Array<Node> => node.parent!.children.slice(node.parent!.children.indexOf(node) + 1)

const sum = (counts: Iterable<number>): number => [...counts].reduce((total, count) => total + count, 0)
