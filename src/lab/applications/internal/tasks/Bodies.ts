/**
 * Most tapes of a workflow's body differ only in the bookkeeping of the engine. The check executes one tape for each outline, and
 * derives the runs of the others from that.
 */
import { createHash } from "node:crypto"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Exchange, Outlines, RunOutline } from "../../../../durable/actors/internal/attachments.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"
import type { Application } from "../Application.js"
import { canonical, keyOf } from "../rules/cells.js"
import type { Findings } from "./Findings.js"
import { placeOf } from "./perform.js"
import {
  type Address,
  bytesOf,
  type Entry,
  type Input,
  type JobInput,
  pack,
  type Packed,
  type Run,
  unpack,
  type Wait
} from "./Task.js"

type Tape = ReadonlyArray<Entry>

interface Runner {
  readonly application: Application
  readonly findings: Findings
  run(input: Input, tape: Tape): Run
}

/** A tape, and those that continue it. */
interface Prefix {
  readonly exchange?: Exchange
  readonly next: Map<string, Prefix>
}

const digestOf = (value: unknown): string => createHash("sha256").update(JSON.stringify(value)).digest("base64")

export class Bodies {
  private readonly values = new Map<string, unknown>()
  private readonly prefixes = new Map<string, Prefix>()
  private readonly executed = new Map<string, { readonly run: Run; readonly serial: number }>()

  constructor(private readonly runner: Runner, readonly type: ActorType, readonly outlines: Outlines) {}

  isBody(input: Input): input is JobInput {
    return input._tag === "Job" && input.actor.type === this.type.name && input.givenUp === undefined
  }

  /** Returns the run of a tape. It calls `execute` unless it can derive that. */
  runOf(input: JobInput, tape: Tape, execute: () => Run): Run {
    const { events, next, renumber, run: number, shape } = this.outlineOf(input, tape)
    if (number === undefined) return execute()
    const before = this.runner.run(input, tape.slice(0, -1))
    if (next !== undefined) return this.withNextCall(before, next)
    const key = digestOf([keyOf(input.actor), this.outlines.ofMessage(this.messageOf(input.job)).shape, shape])
    const known = this.executed.get(key) ?? this.executed.get(`${key} ${events}`)
    if (known !== undefined) return this.renumbered(input.actor, known.run, before.serial - known.serial, renumber)
    const run = execute()
    const isPolling = run.waits.some(([, { _tag }]) => _tag === "Poll")
    if (!run.isUnexplored) this.executed.set(isPolling ? `${key} ${events}` : key, { run, serial: before.serial })
    return run
  }

  outlineOf(input: JobInput, tape: Tape): RunOutline {
    let prefix = this.prefixes.getOrInsertComputed(canonical(input), (): Prefix => ({ next: new Map() }))
    const exchanges = tape.map((entry, at) => {
      const key = typeof entry === "object" && entry.found === undefined
        ? `${entry.wait} ${entry.value}`
        : canonical(entry)
      const make = () => ({ exchange: this.exchangeOf(input, tape.slice(0, at), entry), next: new Map() })
      return (prefix = prefix.next.getOrInsertComputed(key, make)).exchange!
    })
    return this.outlines.ofRun(exchanges)
  }

  read(kind: "state" | "collection" | "message", value: Packed): unknown {
    return this.values.getOrInsertComputed(
      `${kind} ${value}`,
      () => this.type.read(kind, unpack(this.type, value), undefined)
    )
  }

  messageOf(message: Packed): Tagged {
    return Object(this.read("message", message))
  }

  /** Returns the message if a body waits for the actor of its own execution. */
  ownMessageOf(actor: Address, wait: Wait): Tagged | undefined {
    return wait._tag === "Call" && keyOf(wait.call.to) === keyOf(actor) ? this.messageOf(wait.call.message) : undefined
  }

  private exchangeOf(input: JobInput, before: Tape, entry: Entry): Exchange {
    if (typeof entry !== "object") return { isAlone: true, other: [entry] }
    const { waits } = this.runner.run(input, before)
    const [place, isAlone] = [waits.findIndex(([number]) => number === entry.wait), waits.length === 1]
    const wait = waits[place]?.[1]
    const message = wait && this.ownMessageOf(input.actor, wait)
    const outcome = message && entry.value !== undefined ? records.outcome.decode(bytesOf(entry.value)) : undefined
    return outcome?._tag === "Success"
      ? { isAlone, place, message, answer: this.type.read("success", outcome.value, undefined) }
      : {
        isAlone,
        place,
        other: canonical({ ...entry, wait }),
        isRetry: message === undefined && this.isRetry(input, before)
      }
  }

  /** Whether a tape ends with a failed call that the engine now repeats. It does so unless the call has a timeout of its own. */
  private isRetry(input: JobInput, tape: Tape): boolean {
    const last = tape.at(-1)
    if (typeof last !== "object") return false
    const [before, now] = [this.runner.run(input, tape.slice(0, -1)), this.runner.run(input, tape)]
    const wait = before.waits.length === 1 && now.waits.length === 1 ? now.waits[0]![1] : undefined
    if (wait?._tag !== "Call" || this.runner.findings.impatient.has(placeOf(input))) return false
    const pause = { _tag: "Slept", millis: this.outlines.retryMillis }
    return canonical([before.waits[0]![1], now.outputs]) === canonical([wait, [pause]]) &&
      (last.value === undefined || records.outcome.decode(bytesOf(last.value))._tag === "Refused")
  }

  private withMessage(wait: Wait, message: Tagged): Wait {
    if (wait._tag !== "Call") throw new Error("only a call has a message")
    return { ...wait, call: { ...wait.call, message: pack(this.type.write("message", message._tag, message)) } }
  }

  private withNextCall(before: Run, message: Tagged): Run {
    const { serial, waits: [only] } = before
    return {
      ...before,
      outputs: [],
      records: [],
      serial: serial + 1,
      waits: [[serial, this.withMessage(only![1], message)]]
    }
  }

  /** Nothing has waited beside the `further` waits of a tape. So all open ones have begun later. */
  private renumbered(actor: Address, run: Run, further: number, renumber: RunOutline["renumber"]): Run {
    const waits = run.waits.map(([at, wait]) => {
      const own = this.ownMessageOf(actor, wait)
      return [at + further, own === undefined ? wait : this.withMessage(wait, renumber(own))] as const
    })
    return { ...run, waits, serial: run.serial + further }
  }
}
