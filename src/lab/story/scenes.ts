/** Puts records into words. Both the text and the page show these scenes. */
import type { JobRecord, JournalRecord, NoteRecord, StepRecord } from "../../durable/actors/internal/journal/Journal.js"
import { markOf } from "./marks.js"
import { atMost, changesOf, plain, show } from "./values.js"

export interface Scene {
  /** The first record that it tells. */
  readonly record: JournalRecord
  readonly who: string
  /** It continues `who`. */
  readonly text: string
  readonly details: ReadonlyArray<string>
  /** Who has sent its message, and in which scene. */
  readonly from?: string | undefined
  readonly cause?: Scene | undefined
  /** Whether it is not the ordinary course: a repetition, a crash, a loss, or a call without an answer. */
  readonly isUnusual: boolean
  /** Whether it has changed nothing. */
  readonly isRead?: boolean
  /** Whether it stands for scenes that are left out. */
  readonly isRemark?: boolean
}

const maxEffects = 6

export const nameOf = (who: NoteRecord["who"]): string =>
  typeof who === "string" ? plain(who) : `${plain(who.type)} ${show(who.id, 200)}`

const units = [[86_400_000, "days"], [3_600_000, "h"], [60_000, "min"], [1_000, "s"]] as const

export const durationOf = (millis: number): string => {
  const [size, unit] = units.find(([size]) => millis >= (size === 1_000 ? size : 2 * size)) ?? [1, "ms"]
  return `${Number((millis / size).toFixed(1))} ${unit}`
}

export const scenesOf = (records: ReadonlyArray<JournalRecord>): ReadonlyArray<Scene> => {
  const narrator = new Narrator()
  const scenes: Array<Scene> = []
  for (let i = 0; i < records.length; i++) {
    const [record, next] = [records[i]!, records[i + 1]]
    if (record._tag === "Step") scenes.push(narrator.step(record))
    else if (record._tag === "Note") scenes.push(sceneOfNote(record))
    else if (record.status === "started" && next?._tag === "Job" && isEndOf(record, next)) {
      scenes.push(narrator.job(record, next))
      i++
    } else scenes.push(narrator.job(record, record))
  }
  return scenes
}

const isEndOf = (start: JobRecord, end: JobRecord): boolean =>
  end.status !== "started" && end.key === start.key && end.node === start.node &&
  nameOf(end.actor) === nameOf(start.actor)

const deedsOf = ({ deeds = [] }: JournalRecord): ReadonlyArray<string> => deeds.map((deed) => plain(deed, 300))

const sceneOfNote = (record: NoteRecord): Scene => ({
  record,
  who: nameOf(record.who),
  text: plain(record.text, markOf(record) === undefined ? 300 : 600) +
    (record.value === undefined ? "" : ` ${show(record.value)}`),
  details: [...markOf(record)?.changes ?? [], ...deedsOf(record)],
  isUnusual: record.kind === "dead letter" || record.isUnusual === true
})

const fates = {
  lost: "LOST: this step was never committed, so only what its handler did outside remains",
  unconfirmed: "UNCONFIRMED: its node never saw the commit, so this step may or may not have taken effect",
  unfinished: "UNFINISHED: the handler did not return before its node or the run ended",
  prepared: "PREPARED: this step takes effect only if its transaction commits, and its actor has not heard the verdict",
  dropped: "DROPPED: its transaction has aborted, so only what its handler did outside remains"
}

const on = ({ node }: StepRecord | JobRecord): string => node === undefined ? "" : ` on ${plain(node)}`

class Narrator {
  /** The scenes whose messages have not been handled, by the receiver and the message. */
  private readonly senders = new Map<string, Array<Scene>>()
  /** The last attempts that may not have taken effect, likewise. */
  private readonly undone = new Map<string, Scene & { readonly record: StepRecord }>()
  private readonly attempts = new Map<string, number>()

  step(record: StepRecord): Scene {
    const { key, outcome, source } = record
    const effects = effectsOf(record)
    const isRead = effects.length === 0 && outcome === "succeeded" && (source === "ask" || source === "wake")
    const fate = isRead && record.fate === "unconfirmed" ? undefined : record.fate
    const [who, message] = [nameOf(record.actor), show(record.message)]
    const identity = `${who} ${message} ${key ?? record.id}`
    const earlier = this.undone.get(identity)
    const cause = earlier?.cause ?? (source === "send" ? this.takeSender(record) : undefined)
    const from = record.from === undefined ? cause?.who : nameOf(record.from)
    const scene = {
      record,
      who,
      from,
      cause,
      text: `${record.hasBegun === true ? "finishes" : "handles"} ${message}${earlier === undefined ? "" : " again"}${
        originOf(record, from, cause)
      }${record.part === undefined ? "" : " in a transaction"}${key === undefined ? "" : ` with the key ${show(key)}`}${
        (fate ?? earlier?.record.fate) === undefined ? "" : on(record)
      }${record.remark ?? ""}`,
      details: [
        ...deedsOf(record),
        ...fate === "unfinished" ? [] : [...effects, ...endOf(record, effects)],
        ...fate === undefined ? voteOf(record) : [],
        ...fate === undefined ? [] : [fates[fate]]
      ],
      isUnusual: fate !== undefined || outcome === "crashed" || (earlier ?? record.remark) !== undefined,
      isRead
    }
    // a part that is dropped or crashes has ended, and an equal message after it belongs to another transaction
    const hasEnded = fate === "dropped" || (fate === undefined && record.part !== undefined)
    if (!hasEnded && (fate !== undefined || outcome === "crashed" || outcome === "refused")) {
      this.undone.set(identity, scene)
    } else this.undone.delete(identity)
    const sends = fate === "lost" || fate === "dropped" ? [] : record.sends
    for (const send of sends) this.sendersOf(send.to, send.message).push(scene)
    return scene
  }

  /** `first` and `last` differ for an attempt that starts and ends at once. */
  job(first: JobRecord, last: JobRecord): Scene {
    const who = nameOf(first.actor)
    const [identity, isStart] = [`${who} ${first.key}`, first.status === "started"]
    const attempt = (this.attempts.get(identity) ?? 0) + Number(isStart)
    this.attempts.set(identity, attempt)
    const job = `the job ${show(first.job)}`
    const again = attempt > 1 ? ` AGAIN with the same key (attempt ${attempt})` : ""
    const result = last.result === undefined ? undefined : show(last.result)
    const detail = last.detail === null ? "" : `: ${plain(last.detail)}`
    const end = {
      "started": "",
      "succeeded": result === undefined ? "succeeds" : `returns ${result}`,
      "failed": `fails${detail}`,
      "interrupted": `is interrupted${detail}`,
      "given up": `is given up${result === undefined ? "" : ` with ${result}`}${detail}`
    }[last.status]
    const text = !isStart
      ? `ends ${job}${on(first)}: it ${end}`
      : first === last
      ? `starts ${job}${again}${on(first)}`
      : `runs ${job}${again}${on(first)}: it ${end}`
    const scene = {
      record: first,
      who,
      text,
      details: deedsOf(first),
      isUnusual: attempt > 1 || last.status === "failed" || last.status === "given up"
    }
    if (last.result !== undefined) {
      // only one attempt delivers its result
      const senders = this.sendersOf(last.actor, last.result)
      const earlier = senders.findIndex(({ record }) => record._tag === "Job" && record.key === last.key)
      senders[earlier < 0 ? senders.length : earlier] = scene
    }
    return scene
  }

  private sendersOf(to: StepRecord["actor"], message: unknown): Array<Scene> {
    const key = `${nameOf(to)} ${show(message, 1_000)}`
    if (!this.senders.has(key)) this.senders.set(key, [])
    return this.senders.get(key)!
  }

  /** If the record has no sender, and several actors have sent the same, none of them is named. */
  private takeSender({ actor, from, message }: StepRecord): Scene | undefined {
    const senders = this.sendersOf(actor, message)
    if (typeof from !== "object") {
      return senders.every(({ who }) => who === senders[0]!.who)
        ? senders.shift()
        : undefined
    }
    const index = senders.findIndex(({ who }) => who === nameOf(from))
    return index < 0 ? undefined : senders.splice(index, 1)[0]
  }
}

const originOf = (
  { actor, reminder, source }: StepRecord,
  from: string | undefined,
  cause: Scene | undefined
): string => {
  if (source === "reminder") return ` from its reminder${reminder === undefined ? "" : ` ${show(reminder)}`}`
  if (source === "wake") return " as it wakes"
  if (cause?.record._tag === "Job") return " from its job"
  return from === undefined ? "" : ` from ${from === nameOf(actor) ? "itself" : from}`
}

const effectsOf = (record: StepRecord): ReadonlyArray<string> => {
  const changes = record.isDeleted ? ["deletes itself"] : changesOf(record.before, record.after)
  const reminders = record.reminders.filter(({ isRepeated, name }) => isRepeated !== true || name !== record.reminder)
  return [
    ...changes.length === 0 && record.isStateChanged === true ? ["changes a hidden part of its state"] : changes,
    ...atMost(record.rows, maxEffects, "rows", (row) => {
      const place = `${plain(row.collection)}[${show(row.key)}]`
      if (row.key === undefined) return `clears ${plain(row.collection)}`
      return "value" in row ? `sets ${place} to ${show(row.value)}` : `removes ${place}`
    }),
    ...atMost(record.sends, maxEffects, "sends", ({ message, to }) => `sends ${show(message)} to ${nameOf(to)}`),
    ...atMost(record.events, maxEffects, "events", (event) => `publishes ${show(event)}`),
    ...atMost(record.cancelledReminders, maxEffects, "reminders", (name) => `cancels the reminder ${show(name)}`),
    ...atMost(
      reminders,
      maxEffects,
      "reminders",
      ({ due, isRepeated, message, name }) =>
        `sets the ${isRepeated === true ? "repeated " : ""}reminder ${show(name)} to ${show(message)} in ${
          durationOf(Math.max(0, due - record.time))
        }`
    ),
    ...atMost(record.cancelledJobs, maxEffects, "jobs", (name) => `cancels the job ${show(name)}`),
    ...atMost(
      record.jobs,
      maxEffects,
      "jobs",
      ({ job, name }) => `adds the job ${show(job)}${name === undefined ? "" : ` as ${show(name)}`}`
    )
  ]
}

const voteOf = ({ outcome, part }: StepRecord): ReadonlyArray<string> => {
  if (part === undefined) return []
  if (outcome !== "succeeded") return ["the transaction aborts"]
  return [part.isLast ? "the transaction commits" : "is locked until the verdict"]
}

const endOf = ({ answer, detail, outcome }: StepRecord, effects: ReadonlyArray<string>): ReadonlyArray<string> => {
  const reason = detail === null ? "" : `: ${plain(detail)}`
  switch (outcome) {
    case "succeeded":
      return answer !== undefined ? [`answers ${show(answer)}`] : effects.length === 0 ? ["changes nothing"] : []
    case "failed":
      return [answer === undefined ? `fails${reason}` : `fails with ${show(answer)}`]
    case "crashed":
      return [`CRASHES${reason}`]
    case "refused":
      return [`is refused${reason}`]
  }
}
