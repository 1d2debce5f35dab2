/** Tells a counterexample. A rule knows only its own move, so whatever refers to an earlier one is added here. */
import * as Cause from "effect/Cause"
import type {
  JobRecord,
  JournalRecord,
  NoteRecord,
  StepRecord
} from "../../../durable/actors/internal/journal/Journal.js"
import { nameOf } from "../../story/scenes.js"
import { show } from "../../story/text.js"
import { withVerdicts } from "../../story/verdicts.js"
import { startTime } from "./Application.js"
import { keyOf, type Task } from "./rules/cells.js"
import type { Deed, Move } from "./rules/Move.js"
import { messageOf, ownerOf, senderOf, textOfCall } from "./rules/tasks.js"
import type { Counterexample } from "./search/Search.js"
import { lineIn } from "./tasks/Findings.js"

export const recordsOf = ({ isEnd, loop, moves }: Counterexample): ReadonlyArray<JournalRecord> => {
  const story = new Story()
  for (const [index, move] of moves.entries()) {
    if (index === loop) story.add(noteOf("time", "the run", "repeats the rest forever"))
    story.tell(move)
  }
  if (isEnd && loop === undefined) story.add(noteOf("time", "the run", "ends, because nothing is left to do"))
  const records = withVerdicts(story.records)
  return moves[0]?.application.engine?.retell(records) ?? records
}

const noteOf = (kind: NoteRecord["kind"], who: NoteRecord["who"], text: string, isUnusual = false): NoteRecord => ({
  _tag: "Note",
  time: startTime,
  kind,
  who,
  text,
  isUnusual
})

const strays = {
  "abandoned": "LATE: its request was under way at the timeout",
  "interrupted": "LATE: its request was under way when the attempt was cancelled or timed out",
  "former owner": "AGAIN: an attempt has stalled on a former host"
}

/** Says what a task works on. */
const workOf = (move: Move, { input, source }: Task): string => {
  if (input._tag === "Client") return "its program"
  if (input._tag === "Job") return `the job ${show(messageOf(move, input.actor, input.job))}`
  const { actor, item, reminders } = input
  if (item._tag === "Wake") return "to wake"
  const { message } = item._tag === "Reminder" ? reminders[item.name]! : item._tag === "Call" ? item.call : item
  return `${show(messageOf(move, actor, message))} from ${nameOf(senderOf(source) ?? "its reminder")}`
}

/** Adds the user's line to a crash. */
const withLine = (record: StepRecord): StepRecord => {
  const error = record.cause && Cause.squash(record.cause)
  return error instanceof Error && record.detail !== null
    ? { ...record, detail: record.detail + lineIn(error.stack ?? "") }
    : record
}

class Story {
  readonly records: Array<JournalRecord> = []
  /** The task of the last record, while further deeds belong into that. */
  private open: string | undefined = undefined
  /** The running step of each actor, and the index of its first record. */
  private readonly steps = new Map<string, { readonly task: Task; readonly at: number }>()
  /** The number of jobs that have ended, by the name of their tasks. The next job takes that name. */
  private readonly endedJobs = new Map<string, number>()
  private readonly handledCalls = new Set<string>()
  /** The number of equal crashes for which the last record stands. */
  private crashes = 0

  add(record: JournalRecord, open?: string): void {
    this.records.push(record)
    this.open = open
  }

  tell(move: Move): void {
    for (const record of move.records) {
      if (record._tag === "Deed") this.deed(move, record)
      else if (record._tag === "Step") this.step(move, withLine(record))
      else if (record._tag === "Job") this.job(record)
      else this.add(record)
    }
  }

  private deed(move: Move, { name, task, text }: Deed): void {
    const { input, stray } = task
    const begins = text === undefined
    if (begins) this.steps.set(name, { task, at: this.records.length })
    if (begins || this.open !== name) {
      const verb = stray !== undefined ? "runs" : begins ? "begins" : "continues"
      const heading = `${verb} ${workOf(move, task)}${stray === undefined ? "" : ` ${strays[stray]}`}`
      this.add(noteOf(input._tag === "Job" ? "outside" : "call", ownerOf(task), heading, stray !== undefined), name)
    }
    if (begins) return
    const { deeds = [], ...last } = this.records.pop()!
    const isTold = deeds.at(-1) === text && /^(its key|generates)/.test(text)
    this.records.push({ ...last, deeds: isTold ? deeds : [...deeds, text] })
  }

  private job(record: JobRecord): void {
    const { key, status } = record
    const ended = this.endedJobs.get(key) ?? 0
    if (status !== "started" && status !== "failed") this.endedJobs.set(key, ended + 1)
    // the step that has cancelled a job says so
    if (status !== "interrupted") {
      this.add({ ...record, key: `${key} ${ended}` }, status === "started" ? key : undefined)
    }
  }

  private step(move: Move, record: StepRecord): void {
    const name = keyOf(record.actor)
    const { at, task } = this.steps.get(name)!
    const deeds = this.open === name ? this.records.pop()!.deeds : undefined
    const last = this.records.at(-1)
    const isSameCrash = record.outcome === "crashed" && at === Infinity && deeds === undefined &&
      last?._tag === "Step" && keyOf(last.actor) === name && last.detail === record.detail
    this.steps.set(name, { task, at: Infinity }) // a further attempt has no beginning of its own
    this.crashes = isSameCrash ? this.crashes + 1 : 1
    if (isSameCrash) this.records[this.records.length - 1] = { ...last, remark: `, ${this.crashes} times` }
    else this.add({ ...record, ...this.aboutCall(move, task, record), deeds, hasBegun: at < this.records.length })
  }

  private aboutCall(move: Move, { source }: Task, { outcome }: StepRecord): Pick<StepRecord, "key" | "remark"> {
    if (source?._tag !== "Call") return {}
    const { asker, call, from, isNotice } = source.pending
    const [sender, what] = [nameOf(from), textOfCall(move, call)]
    const isRepeated = this.handledCalls.has(sender + what) &&
      this.records.some((one) =>
        one._tag === "Note" && one.kind === "fault" && nameOf(one.who) === sender && one.text.includes(what)
      )
    if (outcome !== "crashed") this.handledCalls.add(sender + what)
    const isLate = asker === undefined && isNotice !== true
    const marks = [...isRepeated ? ["AGAIN"] : [], ...isLate ? ["LATE: its caller has stopped waiting"] : []]
    return {
      key: call.key?.isDerived === false ? call.key.text : undefined,
      remark: marks.length === 0 ? undefined : ` ${marks.join(" and ")}`
    }
  }
}
