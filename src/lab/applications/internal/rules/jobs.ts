/** The rules of jobs: their attempts, their retries, and the attempts that outlast their job. */
import type { JobRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import { unescaped } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { isOfTask } from "../../../../durable/actors/internal/schemas/manifests.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { manyAttempts } from "../tasks/job.js"
import { placeOf } from "../tasks/perform.js"
import type { Address, End, JobInput, Packed, StepEnd } from "../tasks/Task.js"
import { canonical, keyOf, type Task } from "./cells.js"
import { addLetter } from "./deadLetters.js"
import type { Move } from "./Move.js"
import { drop, endOf, identityOf, messageOf, proceed, queueOf, setQueue, stallOf, update, waitsOf } from "./tasks.js"

type Job = Task & { readonly input: JobInput }

/** The attempts of a job with at most this many are counted one by one. */
const fewAttempts = 3
/** Without this bound, a job that is replaced again and again would have endless states. */
const maxEqualStrays = 2
/** Without this one, so would a job that reads the number of its attempt and is retried forever. */
const countedAttempts = 20

const jobOf = (move: Move, name: string): Job => move.get("task", name) as Job // only jobs have such names

const recordOf = (
  move: Move,
  name: string,
  status: JobRecord["status"],
  detail?: string,
  result?: Packed
): JobRecord => {
  const { actor, job } = jobOf(move, name).input
  const messages = { job: messageOf(move, actor, job), result: result && messageOf(move, actor, result) }
  return { _tag: "Job", time: move.now, actor, key: name, status, detail: detail ?? null, ...messages }
}

const attemptsOf = (move: Move, actor: Address): ReadonlyArray<string> =>
  Object.keys(move.get("attempts", keyOf(actor)) ?? {})

const setAttempts = (move: Move, actor: Address, names: ReadonlyArray<string>): void =>
  move.set(
    "attempts",
    keyOf(actor),
    names.length === 0 ? undefined : Object.fromEntries(names.map((one) => [one, true]))
  )

/** Notes an attempt that outlasts the move in which it has begun. */
export const keepAttempt = (move: Move, name: string, actor: Address): void =>
  setAttempts(move, actor, [...attemptsOf(move, actor), name])

/** Whether a failover before the first operation of an attempt shows. Otherwise one move at its end stands for that. */
export const showsFailover = (move: Move, { type }: Address): boolean =>
  move.application.types.get(type)!.type.declared.onWake !== undefined

/** The check does not follow what an attempt does after its interruption. */
export const requireNoCleanup = (move: Move, name: string): void => {
  const { input, tape } = jobOf(move, name)
  if (tape !== undefined && move.runner.run(input, tape).hasCleanup === true) move.end("cut")
}

/** Ends the present attempt of a job, so that the next can begin. With `stray`, what it was about to do may still happen. */
const reset = (move: Move, name: string, stray?: Task["stray"]): string | undefined => {
  if (stray === "interrupted") requireNoCleanup(move, name)
  const identity = stray === "former owner" ? identityOf(move, name) : jobOf(move, name).identity
  const job = jobOf(move, name)
  const { failures, input, tape } = job
  const waits = waitsOf(move, job)
  const attempts = attemptsOf(move, input.actor)
  if (attempts.includes(name)) setAttempts(move, input.actor, attempts.filter((other) => other !== name))
  drop(move, name)
  move.set("task", name, { input, identity, failures, ownKeys: job.ownKeys })
  // the calls of an attempt arrive without it
  if (stray === undefined || endOf(move, job) !== undefined || waits.some(([, { _tag }]) => _tag === "Call")) {
    return undefined
  }
  const [first, left] = [`stray ${keyOf(input.actor)} ${input.job[0]}`, { input, identity, tape, stray }]
  for (let other = first, equal = 0; move.get("task", other) !== undefined; other += "'") {
    if (stray !== "interrupted" || canonical(move.get("task", other)) !== canonical(left) || ++equal < maxEqualStrays) {
      continue
    }
    move.runner.findings.bounds.add(`at most ${maxEqualStrays} equal requests of a cancelled job are under way at once`)
    return undefined
  }
  return move.add("task", first, left)
}

const lose = (move: Move, name: string, stray?: Task["stray"]): void =>
  void move.events.push({ _tag: "Lose", task: name, stray: reset(move, name, stray) })

/** Starts and cancels the jobs of a step. */
export const commitJobs = (move: Move, actor: Address, end: StepEnd): void => {
  const prefix = `job ${keyOf(actor)}`
  const kept = end.renewedJobs.filter((name) => {
    const earlier = move.get("task", `${prefix} :${name}`) && jobOf(move, `${prefix} :${name}`).input.job
    return earlier === undefined
      ? queueOf(move, actor, actor).some(({ jobName }) => jobName === name)
      : end.jobs.some((one) => one.name === name && canonical(one.job) === canonical(earlier))
  })
  const cancelledJobs = end.cancelledJobs.filter((name) => !kept.includes(name))
  const jobs = end.jobs.filter(({ name }) => name === undefined || !kept.includes(name))
  for (const name of cancelledJobs.map((one) => `${prefix} :${one}`)) {
    if (move.get("task", name) === undefined) continue
    move.records.push(recordOf(move, name, "interrupted"))
    const isReplaced = jobs.some((one) => `${prefix} :${one.name}` === name)
    move.interrupted.push([`task ${name} `, placeOf(jobOf(move, name).input), !isReplaced])
    lose(move, name, "interrupted")
    move.set("task", name, undefined)
    const at = move.records.findLastIndex(({ _tag }) => _tag === "Step")
    const step = move.records[at]
    if (step?._tag === "Step" && keyOf(step.actor) === keyOf(actor)) {
      move.records[at] = { ...step, cancelledJobs: [...step.cancelledJobs, unescaped(name.slice(prefix.length + 2))] }
    }
  }
  for (const { job, name } of jobs) {
    const input: JobInput = { _tag: "Job", actor, job }
    const task = move.add("task", `${prefix} ${name === undefined ? job[0] : `:${name}`}`, { input })
    move.events.push({ _tag: "Store", task, input })
  }
}

/** Returns the escaped name of a job, if the name of its task has one. */
const jobNameIn = (name: string, actor: Address): string | undefined => {
  const named = `job ${keyOf(actor)} :`
  return name.startsWith(named) ? name.slice(named.length) : undefined
}

const finish = (move: Move, name: string, result: Packed | undefined): void => {
  const { actor } = jobOf(move, name).input
  move.set("task", name, undefined)
  if (result === undefined) return
  const jobName = jobNameIn(name, actor)
  setQueue(move, actor, actor, [...queueOf(move, actor, actor), { message: result, isResult: true, jobName }])
}

const giveUp = (move: Move, name: string, detail: string, isTimedOut: boolean): void => {
  const { identity, input } = jobOf(move, name)
  move.events.push({ _tag: "GiveUp", task: name, isTimedOut })
  update(move, name, { input: { ...input, givenUp: detail } })
  const end = proceed(move, name)
  const result = end?._tag === "Succeeded" ? end.result : undefined
  move.records.push(recordOf(move, name, "given up", detail, result))
  // the `onGiveUp` of a task comes in addition to its dead letter
  const isTask = isOfTask(move.application.types.get(input.actor.type)!.type.manifest)
  if (result === undefined || isTask) {
    const lack = result === undefined ? ", and has no onGiveUp" : ""
    move.report("dead letters", `the job ${input.job[0]} of ${keyOf(input.actor)} is given up${lack}`)
    addLetter(move, input.actor, { message: input.job, identity, isJob: true, jobName: jobNameIn(name, input.actor) })
  }
  finish(move, name, result)
}

export const beginAttempt = (move: Move, name: string): End | undefined => {
  const { input: { actor, job }, stray } = jobOf(move, name)
  const places = move.application.types.get(actor.type)!.type.declared.jobOptions?.[job[0]]?.concurrency
  const rivals = () => attemptsOf(move, actor).filter((other) => jobOf(move, other).input.job[0] === job[0])
  if (stray === undefined && places !== undefined && rivals().length >= places) return move.end("impossible")
  if (stray === undefined) move.records.push(recordOf(move, name, "started"))
  return proceed(move, name)
}

/** Lets one attempt of a job time out, or all that its Schedule allows. The last may still have its effect. */
export const timeOut = (move: Move, name: string): void => {
  const { failures = 0, input } = jobOf(move, name)
  const { actor, job: [tag] } = input
  const options = move.application.types.get(actor.type)!.type.declared.jobOptions?.[tag]
  const end = options?.timeout !== undefined && clampedMillis(options.timeout) === Infinity
    ? undefined
    : move.runner.run({ ...input, isTimedOut: true }, []).end
  if (end?._tag !== "Failed") return move.end("impossible")
  const isEndless = end.maxAttempts === Infinity
  // without a timeout of its own, a job stands for work that ends, so one fault delays only one attempt
  const mayAllFail = options?.timeout === undefined ? failures + 1 >= end.maxAttempts : !isEndless
  // a failover stands for one timeout, unless it would disturb more or the count of the attempts matters
  const isDistinct = showsFailover(move, actor) || end.maxAttempts <= fewAttempts ||
    attemptsOf(move, actor).some((other) => other !== name) || move.get("task", keyOf(actor)) !== undefined
  if (
    move.choose([
      ...mayAllFail && stallOf(move, actor) === undefined ? ["all"] : [],
      ...isDistinct && failures + 1 < end.maxAttempts ? ["one"] : []
    ]) === "one"
  ) {
    move.note("fault", actor, `gets no answer in time for an attempt of ${tag}`)
    identityOf(move, name) // the next attempt has the same key
    lose(move, name, "interrupted")
    move.events.push({ _tag: "TimeOut", task: name })
    return void update(move, name, { failures: isEndless ? undefined : failures + 1 })
  }
  move.note("fault", actor, `gets no answer in time for any attempt of ${tag}`)
  lose(move, name, "interrupted")
  giveUp(move, name, end.detail, true)
}

/** Lets another host begin a job again, while its attempt is in the middle. */
export const moveJob = (move: Move, name: string): void => {
  const { actor, job } = jobOf(move, name).input
  move.note("fault", actor, `moves to another host while its job ${job[0]} runs`)
  lose(move, name, "former owner")
}

export const loseAttempts = (move: Move, actor: Address): void =>
  attemptsOf(move, actor).forEach((name) => moveJob(move, name))

/** An attempt without an effect can repeat until the job is given up, and fewer of them lead to nothing new. */
const isLastAttempt = ({ failures = 0, hasEffect, readsAttempt }: Job, maxAttempts: number): boolean =>
  maxAttempts < Infinity &&
  (failures + 1 >= maxAttempts || (hasEffect !== true && readsAttempt !== true && maxAttempts > fewAttempts))

/** Whether the end of an attempt needs a move of its own. Until its result is stored, others can pass it or cancel it. */
const endsLater = (move: Move, name: string, end: Exclude<End, StepEnd>): boolean => {
  const job = jobOf(move, name)
  const has = (tag: "Begin" | "Resume") => move.events.some((event) => event._tag === tag && event.task === name)
  const hasResult = end._tag === "Succeeded" ? end.result !== undefined : isLastAttempt(job, end.maxAttempts)
  const hasReadClock = move.events.some((event) => event._tag === "Answer" && event.question._tag === "Time")
  return hasResult && (has("Resume") || (has("Begin") && (job.hasEffect === true || hasReadClock)))
}

export const endAttempt = (move: Move, name: string, end: Exclude<End, StepEnd>, failOver: () => void): void => {
  const ended = jobOf(move, name)
  const { failures = 0, input: { actor, job }, stray } = ended
  if (stray !== undefined) return move.set("task", name, undefined)
  const isLast = end._tag === "Succeeded" || isLastAttempt(ended, end.maxAttempts)
  const isStalled = isLast && stallOf(move, actor) !== undefined // its end needs a commit
  if (isStalled || endsLater(move, name, end)) return keepAttempt(move, name, actor)
  const fault = move.fault(isLast && !showsFailover(move, actor) ? ["lost result", "stray"] : ["lost result"])
  if (fault === "lost result") {
    move.note("fault", actor, `loses its host before the end of the job ${job[0]} is stored`)
    lose(move, name)
    return failOver()
  }
  move.events.push({ _tag: "End", task: name })
  if (end._tag === "Succeeded") {
    move.records.push(recordOf(move, name, "succeeded", undefined, end.result))
    reset(move, name)
    if (fault === "stray") lose(move, name, "former owner")
    return finish(move, name, end.result)
  }
  move.records.push(recordOf(move, name, "failed", end.detail))
  if (end.isCrash === true) move.report("crashes", `the job ${actor.type}.${job[0]} crashes: ${end.detail}`)
  reset(move, name)
  if (end.maxAttempts === Infinity) {
    if (ended.readsAttempt !== true) return
    if (failures + 1 < countedAttempts) return void update(move, name, { failures: failures + 1 })
    return void move.runner.findings.bounds.add(`an endless Schedule counts at most ${countedAttempts} attempts`)
  }
  if (fault === "stray") lose(move, name, "former owner")
  if (isLast && failures + 1 < end.maxAttempts) {
    const count = end.maxAttempts < manyAttempts ? `${end.maxAttempts} times in all` : "until its Schedule ends"
    move.note("outside", actor, `tries ${job[0]} ${count}, and the further attempts fail alike`)
  }
  if (isLast) giveUp(move, name, end.detail, false)
  else update(move, name, { failures: failures + 1 })
}
