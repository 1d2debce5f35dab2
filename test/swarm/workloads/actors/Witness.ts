/**
 * Judges what actors see of each other.
 *
 * - The notes of one sender reach one receiver in order, told or published, each at most once. So does each request.
 * - A watch fires at most once. It reports the end of an actor only after that end, unless it reports a lost node.
 */
import type * as Effect from "effect/Effect"
import type { ActorSystem } from "../../../../src/actor/ActorSystem.js"
import type { Address } from "../../../../src/actor/DeathWatch.js"
import type { Run } from "../../Workload.js"

interface Watch {
  readonly node: string
  /** The number of the watcher's process. */
  readonly process: number
  readonly target: Address
  hasFired: boolean
}

export const rareEvents = [
  "actors: a watch reports a lost node",
  "actors: a watch reports an end",
  "actors: a note is lost between two others"
]

export const nameOf = ({ incarnation, node, path }: Address): string => `${node}${path}#${incarnation}`

export class Witness {
  /** What workers are asked to do. A simulated thread shares the memory of its node. */
  readonly errands: Array<Effect.Effect<unknown, never, ActorSystem>> = []
  /** The number of the last note, by sender and receiver. */
  private readonly latest = new Map<string, number>()
  /** The number of notes that have arrived, by sender. */
  private readonly arrivals = new Map<number, number>()
  private readonly requests = new Set<string>()
  private readonly watches: Array<Watch> = []
  private readonly ended = new Set<string>()
  /** For each node, the number of its processes that have ended or begun to stop. */
  private readonly processes = new Map<string, number>()
  /** The process in which each actor was started. */
  private readonly homes = new Map<string, number>()

  constructor(private readonly run: Pick<Run, "count" | "tell" | "violation">) {}

  private processOf(node: string): number {
    return this.processes.get(node) ?? 0
  }

  onProcessEnd(node: string): void {
    this.processes.set(node, this.processOf(node) + 1)
  }

  onStart(actor: Address): void {
    this.homes.set(nameOf(actor), this.processOf(actor.node))
  }

  isAlive(actor: Address): boolean {
    return !this.ended.has(nameOf(actor)) && this.homes.get(nameOf(actor)) === this.processOf(actor.node)
  }

  onEnd(actor: Address): void {
    this.ended.add(nameOf(actor))
  }

  onNote(receiver: Address, { number, sender }: { readonly sender: number; readonly number: number }): void {
    const pair = `from sender ${sender} to ${nameOf(receiver)}`
    const latest = this.latest.get(pair)
    if (latest !== undefined && number <= latest) {
      this.run.violation("order per pair", `${number} after ${latest}, ${pair}`)
    }
    if (latest !== undefined && number > latest + 1) this.run.count("actors: a note is lost between two others")
    this.latest.set(pair, number)
    this.arrivals.set(sender, this.arrivalsOf(sender) + 1)
  }

  arrivalsOf(sender: number): number {
    return this.arrivals.get(sender) ?? 0
  }

  onRequest(text: string): void {
    if (this.requests.has(text)) this.run.violation("at most once", `${text.trimEnd()} was handled twice`)
    this.requests.add(text)
  }

  /** Returns the number of the watch. */
  onWatch(node: string, target: Address): number {
    return this.watches.push({ node, process: this.processOf(node), target, hasFired: false }) - 1
  }

  onTerminated(number: number, reason: string): void {
    const watch = this.watches[number]!
    const { node, target } = watch
    const text = `${node} hears of the end of ${nameOf(target)} (${reason})`
    this.run.tell(text)
    this.run.count(reason === "NodeLost" ? "actors: a watch reports a lost node" : "actors: a watch reports an end")
    if (watch.hasFired) this.run.violation("a watch fires once", text)
    watch.hasFired = true
    if (this.isAlive(target) && (reason !== "NodeLost" || node === target.node)) {
      this.run.violation("a watch tells the truth", text)
    }
  }

  /** Names a watch of a running process that has not fired. */
  get silentWatch(): string | undefined {
    const found = this.watches.find(({ hasFired, node, process }) => !hasFired && process === this.processOf(node))
    return found && `${found.node} has not heard of the end of ${nameOf(found.target)}`
  }
}
