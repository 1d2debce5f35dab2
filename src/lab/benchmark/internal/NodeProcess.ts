/** The process of one node, as the generator sees it. A restart makes a new one. */
import { type ChildProcess, fork } from "node:child_process"
import process from "node:process"
import { type Answer, batched, isSetting, type Order, type Placement } from "./orders.js"
import { unpack } from "./results.js"
import type { Outcome } from "./Target.js"

/** The number of characters of a node's output that its error shows. */
const shownOutput = 2_000

export class NodeProcess {
  readonly child: ChildProcess
  state: "starting" | "up" | "paused" | "down" = "starting"
  cpuMillis = 0
  peakBytes = 0
  /** The end of what the process has printed. */
  output = ""
  private readonly pending = new Map<number, (outcome: Outcome) => void>()
  private nextId = 0
  /** While an outcome with `hasRepeated` is reported, the id under which the next one will come. */
  private repeatedId: number | undefined

  constructor(
    program: string,
    private readonly placement: Placement,
    private readonly listener: { readonly onReady: () => void; readonly onCrash: (error: Error) => void }
  ) {
    // Ctrl-C does not reach a detached process, so it cannot look like a crash
    this.child = fork(program, {
      detached: true,
      execArgv: [],
      serialization: "advanced",
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: {
        ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting(name))),
        TMPDIR: placement.folder // the temporary files of a killed node go with this folder
      }
    })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text) => this.output = (this.output + text).slice(-shownOutput))
    }
    this.child.on("message", (answers: ReadonlyArray<Answer>) => {
      if (!Array.isArray(answers)) return // under `node --watch`, the process also reports each module that it loads
      for (const answer of answers) this.receive(answer)
    })
    this.child.on("error", (error) => this.crash(error.message))
    this.child.on("close", (code, signal) => this.crash(`it ended with ${signal ?? `status ${code}`}\n${this.output}`))
    this.child.send(placement, () => {})
  }

  /** An order to a process that has ended is lost, and `close` reports that end. */
  readonly send = batched<Order>((orders) => this.child.send(orders, () => {})).soon

  /** Has the rules of `Target.begin`. */
  call(
    _tag: "operation" | "event" | "term" | "usage",
    n: number,
    onEnd: (outcome: Outcome) => void,
    repeatMillis = 0
  ): () => void {
    const id = this.repeatedId ?? this.nextId++
    this.pending.set(id, onEnd)
    if (this.state === "starting" || this.state === "down") setTimeout(() => this.end(id, this.isDown), 1)
    else if (id !== this.repeatedId) this.send({ _tag, id, n, repeatMillis })
    return () => {
      if (this.pending.delete(id)) this.send({ _tag: "interrupt", id })
    }
  }

  kill(): void {
    this.state = "down"
    this.child.kill("SIGKILL")
    for (const id of Array.from(this.pending.keys())) this.end(id, this.isDown)
  }

  private get isDown(): Outcome {
    return { _tag: "Failed", message: `the node ${this.placement.node} is down` }
  }

  private receive(answer: Answer): void {
    if (answer._tag === "Ended") {
      const { id, outcome } = answer
      if (outcome._tag === "Failed") return this.end(id, outcome)
      if (outcome.local?.hasRepeated === true) this.repeatedId = id
      this.end(id, { ...outcome, result: unpack(outcome.result) })
      this.repeatedId = undefined
      return
    }
    if (answer._tag === "Usage") {
      this.cpuMillis = answer.cpuMillis
      this.peakBytes = answer.peakBytes
      return
    }
    if (answer._tag === "Crashed") return this.crash(answer.text)
    if (this.state !== "starting") return
    this.state = "up"
    this.listener.onReady()
  }

  private end(id: number, outcome: Outcome): void {
    const onEnd = this.pending.get(id)
    this.pending.delete(id)
    onEnd?.(outcome)
  }

  private crash(text: string): void {
    if (this.state === "down") return
    const what = this.state === "starting" ? "could not start" : "has died"
    this.listener.onCrash(new Error(`the node ${this.placement.node} ${what}: ${text.trimEnd()}`))
    this.kill()
  }
}
