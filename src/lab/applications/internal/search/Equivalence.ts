/**
 * Lets one state stand for all that differ from it only in the bookkeeping of the engine of workflows, which says what that is.
 * The search goes on from the first such state that it finds, so each of its paths is a real run.
 */
import { createHash } from "node:crypto"
import type { Outline } from "../../../../durable/actors/internal/attachments.js"
import { entryOf } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { type Cells, keyOf, type Pending, type Task } from "../rules/cells.js"
import type { Bodies } from "../tasks/Bodies.js"
import type { World, Worlds } from "./Worlds.js"

/** The outline of a cell. Its `job` and its `run` are compared with those of `actor`. */
interface Summary extends Omit<Outline, "shape"> {
  readonly actor?: string | undefined
  /** The task that it is, or that waits for it. */
  readonly task?: string | undefined
  /** Whether all that it has left to do leads to nothing new. */
  readonly isSpent?: boolean | "if fenced"
  /** Has two words for each result of the two comparisons. */
  readonly digest: Buffer
}

type Described = Outline & Omit<Summary, "digest">

export class Equivalence {
  private readonly summaries = new Map<number, Summary>()
  private readonly hasEvents: boolean

  private constructor(private readonly worlds: Worlds, private readonly bodies: Bodies) {
    this.hasEvents = worlds.runner.application.keptEvents.includes(bodies.type.name)
  }

  static of(worlds: Worlds): Equivalence | undefined {
    const { application: { mergesExecutions, symmetry }, bodies } = worlds.runner
    return bodies !== undefined && mergesExecutions && symmetry.length < 2 ? new Equivalence(worlds, bodies) : undefined
  }

  /** Returns a state without the remains of lost runs that lead to nothing new, and its fingerprint. */
  reduce(given: World): { readonly world: World; readonly low: number; readonly high: number } {
    const all = given.map((cell) => this.summaries.getOrInsertComputed(cell, () => this.summaryOf(cell)))
    const owners = all.filter((_, at) => this.worlds.cells[given[at]!]!.kind === "actor")
    const fencesOf = ({ actor, job, run }: Summary): number => {
      const owner = owners.find((one) => one.actor === actor)
      return Number(job !== undefined && job !== owner?.job) + 2 * Number(run !== undefined && run !== owner?.run)
    }
    const spent = all.filter((one) => one.isSpent === true || (one.isSpent === "if fenced" && fencesOf(one) > 0))
    let [low, high] = [0, 0]
    const world = given.filter((_, at) => {
      const one = all[at]!
      if (spent.some((other) => other === one || (one.task !== undefined && other.task === one.task))) return false
      const offset = 8 * fencesOf(one)
      low = (low + one.digest.readInt32LE(offset)) | 0
      high = (high + one.digest.readInt32LE(offset + 4)) | 0
      return true
    })
    return { world, low, high }
  }

  /** Returns the fair class of a move of a run, without the number of its wait, which equivalent states need not share. */
  classOf(cell: number, label: string): string | undefined {
    const task = this.summaries.get(cell)?.task
    return task && `task ${task} ${label.replace(/ wait \d+/, " wait")}`
  }

  private summaryOf(cell: number): Summary {
    const { kind, name, value } = this.worlds.cells[cell]!
    // the kind decides the type of the value
    const described = kind === "actor"
      ? this.ofActor(value as Cells["actor"])
      : kind === "task"
      ? this.ofTask(name, value as Task)
      : kind === "call"
      ? this.ofCall(name, value as Pending)
      : undefined
    const { shape, ...rest } = described ?? { shape: cell }
    return { ...rest, digest: createHash("sha256").update(JSON.stringify([kind, shape])).digest() }
  }

  private ofActor({ actor, stored: { lastEvent, rows = {}, state } }: Cells["actor"]): Described | undefined {
    const { bodies } = this
    if (actor.type !== bodies.type.name || state === undefined) return undefined
    const { history = {}, ...others } = rows
    const entries = Object.keys(history).sort().map((key) =>
      entryOf(bodies.read("collection", ["history", history[key]!]))[1]
    )
    const outline = bodies.outlines.ofActor(bodies.read("state", ["", state]), entries, this.hasEvents)
    return { ...outline, actor: keyOf(actor), shape: [actor, outline.shape, others, this.hasEvents && lastEvent] }
  }

  /** The number of a call's wait is left out, because the outline of its task has that. */
  private ofCall(name: string, pending: Pending): Described | undefined {
    const { bodies } = this
    const { asker, call, from } = pending
    if (typeof from === "string" || from.type !== bodies.type.name) return undefined
    const own = bodies.ownMessageOf(from, { _tag: "Call", call })
    const { shape, ...numbers } = own === undefined ? { shape: call.message } : bodies.outlines.ofMessage(own)
    return {
      ...numbers,
      actor: keyOf(from),
      task: asker?.[0],
      isSpent: own !== undefined && asker === undefined &&
        (bodies.outlines.forgettable.includes(own._tag) || "if fenced"),
      shape: [asker?.[0] ?? name, { ...pending, asker: asker?.[0], call: { ...call, message: shape } }]
    }
  }

  private ofTask(name: string, task: Task): Described | undefined {
    const { bodies } = this
    const { input, tape } = task
    if (!bodies.isBody(input) || task.stray === "abandoned") return undefined
    const { job, shape } = bodies.outlines.ofMessage(bodies.messageOf(input.job))
    const memory = tape && bodies.outlineOf(input, tape)
    const { hasCleanup = false, waits } = this.worlds.runner.run(input, tape ?? [])
    const awaited = waits.map(([number, wait]): Outline & { readonly number: number | false } => {
      const own = bodies.ownMessageOf(input.actor, wait)
      // other cells name a wait by its number
      return {
        number: waits.length > 1 && number,
        ...own === undefined ? { shape: wait } : bodies.outlines.ofMessage(own)
      }
    })
    // A run ends when its actor refuses a message. If the actor accepts one, no other run has begun. The search then also has
    // the same path with a later loss of the host.
    const isSpent = task.stray === "former owner" && !hasCleanup && waits.length === 1 &&
      (awaited[0]!.run !== undefined || (awaited[0]!.job !== undefined && "if fenced"))
    const rest = { ...task, input: { ...input, job: shape }, tape: memory?.shape }
    return {
      job,
      run: memory?.run,
      actor: keyOf(input.actor),
      task: name,
      isSpent,
      shape: [name, rest, awaited.map((one) => [one.number, one.shape]), this.hasEvents && memory?.events.at(-1)]
    }
  }
}
