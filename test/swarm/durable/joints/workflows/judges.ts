/** Compares the notes of one execution, and its result, with the model of its program. */
import type { Process } from "../../../../../src/lab/testing/internal/Process.js"
import type { Finding } from "../../Finding.js"
import type { Run } from "../Feature.js"
import type { Replay } from "../Replay.js"
import { callOf, interrupted } from "./Body.js"
import { isVisible, type Note, type Pass } from "./Journal.js"
import { isFailure, outcomesOf, type Part, partsOf, type Program, worksOf } from "./Program.js"
import type { Results } from "./Results.js"

/** A fault that ends a run although its host goes on: a full store has refused its partition, or its layer could wait no longer. */
export interface Cut {
  readonly process: Process
  readonly at: number
}

export interface Evidence {
  readonly run: Run
  readonly program: Program
  readonly notes: ReadonlyArray<Note>
  /** What a client got at the end. */
  readonly result: string
  /** A parent that fails interrupts its children. */
  readonly hasFailedAncestor: boolean
  /** The signals that were first sent after the interruption of the execution had been answered. */
  readonly tooLate: ReadonlySet<string>
  /** The items that workers have taken, unless answers were lost. */
  readonly taken: ReadonlyArray<string>
  readonly cuts: ReadonlyArray<Cut>
}

const sure = (notes: ReadonlyArray<Note>, kind: Note["kind"], subject?: string): ReadonlyArray<Note> =>
  notes.filter((note) => note.isSure && note.kind === kind && note.subject === (subject ?? note.subject))

const valuesOf = (notes: ReadonlyArray<Note>): ReadonlyArray<string> => [...new Set(notes.map(({ value }) => value))]

/** The model does not know which start of an activity has given its result. */
const plain = (outcome: string): string => outcome.replaceAll(/#\d+/g, "")

const hasSucceeded = (outcome: string): boolean => outcome !== interrupted && !isFailure(outcome)

/**
 * A run that lacks a patch is blocked at its first recorded step. Plain sleeps before that step have no effect and leave no entry,
 * so what it gets from them alone is no decision. Neither is a value that has such a sleep of the earlier path as a part. Its
 * other parts have notes of their own, which are judged.
 */
const withoutIdleSleeps = (notes: ReadonlyArray<Note>, body: Part): ReadonlyArray<Note> => {
  const patched = notes.find(({ kind }) => kind === "patches")?.position ?? Infinity
  const sleepsIn = (parts: ReadonlyArray<Part>) =>
    new Set(parts.filter((one) => one.kind === "sleep" && one.way === "plain").map(({ name }) => name))
  const sleeps = sleepsIn(partsOf(body))
  const earlier = sleepsIn(partsOf(body).flatMap((one) => one.kind === "patch" ? partsOf(one.first) : []))
  const isIdle = (names: ReadonlyArray<string>) =>
    names.every((name) => sleeps.has(name)) || names.some((name) => earlier.has(name))
  return notes.filter(({ kind, pass, position, value }) =>
    kind !== "gets" || pass.hasPatches || position < patched || !isIdle(value.match(/\w+/g)!)
  )
}

/**
 * A run can be lost between the success of an activity and its commit. The activity then starts again, and what the body has
 * computed meanwhile is no decision. That holds only if the store has not confirmed the result, no other run has got it, and
 * nothing that the run did afterwards was visible or was another result.
 */
export const withoutLostResults = (notes: ReadonlyArray<Note>, results: Results): ReadonlyArray<Note> => {
  const lost = notes.filter(({ kind, pass, position, subject, value }) =>
    kind === "recalls" && results.mayBeLost(value) &&
    // a run that has not started the activity has its result from the store
    notes.some((one) => one.pass === pass && one.kind === "starts" && one.subject === subject) &&
    notes.some((one) => one.pass !== pass && one.kind === "starts" && one.subject === subject) &&
    !notes.some((one) =>
      one.pass === pass ? one.position > position && (isVisible(one) || one.kind === "recalls") : one.value === value
    )
  )
  return notes.filter((one) => !lost.some(({ pass, position }) => one.pass === pass && one.position >= position))
}

function* judgeDecisions(evidence: Evidence): Iterable<Finding> {
  const { hasFailedAncestor, notes: all, program: { body, isDoomed }, result, tooLate } = evidence
  const notes = withoutIdleSleeps(all, body)
  for (const part of partsOf(body)) {
    const { name } = part
    const [applied] = sure(notes, "patches", name)
    if (part.kind === "patch" && applied !== undefined) {
      const old = new Set(partsOf(part.first).map((one) => one.name))
      const work = [...sure(notes, "starts"), ...sure(notes, "gets")].find((one) => old.has(one.subject.split("/")[0]!))
      if (work !== undefined) {
        yield ["an execution keeps its side of a patch", `${name} applies, and ${work.subject} ran`]
      }
    }
    const got = sure(notes, "gets", name)
    const [outcome, other] = valuesOf(got)
    if (outcome === undefined) continue
    if (other !== undefined) yield ["each run takes the same decisions", `${name} gave ${outcome}, and then ${other}`]
    if (!outcomesOf(part).includes(plain(outcome))) {
      yield ["a workflow agrees with the model", `${name} gave ${outcome}`]
    }
    if (tooLate.has(name)) yield ["an interrupted body gets no later signal", name]
    const waited = got[0]!.at - notes.find(({ subject }) => subject === name)!.at
    if (part.kind === "sleep" && waited < part.millis) yield ["a sleep lasts", `${name} has ended after ${waited} ms`]
  }
  const [own] = valuesOf(sure(notes, "gets", body.name))
  const isRight = result === interrupted
    ? (isDoomed || hasFailedAncestor) && (own === undefined || isFailure(own))
    : result === (own ?? result) && outcomesOf(body).includes(plain(result))
  if (!isRight) yield ["a workflow agrees with the model", `its body gave ${own}, and its result is ${result}`]
}

const moves = new Set(["crash", "handover", "deploy", "rollback", "restore"])

function* judgeStarts({ cuts, notes, program, run: { design, history } }: Evidence): Iterable<Finding> {
  const starts = notes.filter(({ kind }) => kind === "starts")
  const results = notes.filter(({ kind }) => kind === "recalls")
  const firstResults = results.filter((one) => results.find(({ subject }) => subject === one.subject) === one)
  for (const { at, clock, pass, position, subject } of starts) {
    const [recalled] = sure(notes, "recalls", subject)
    const began = notes.find((note) => note.pass === pass)!
    // a frozen process continues with the history that it has read before
    const isStale = history.episodes.some(({ from, process }) => process === pass.process && from <= clock)
    if (recalled !== undefined && recalled.position < began.position && !isStale) {
      yield ["a recorded activity never starts again", subject]
    }
    const earlier = starts.findLast((one) => one.subject === subject && one.position < position)
    if (earlier?.pass.process !== pass.process || design.storeFails || design.isReplicated) continue
    const isCut = earlier.pass !== pass &&
      cuts.some((cut) => cut.process === pass.process && earlier.at <= cut.at && cut.at <= at)
    // after a crash the run is a suspect until it records a result, and the quarantine cuts it off for each suspect step
    const progress = firstResults.findLast((one) => one.position < earlier.position)?.clock ?? notes[0]!.clock
    const isSuspect = earlier.pass !== pass && history.between(progress, clock + 1).some(({ kind }) => kind === "crash")
    if (!isCut && !isSuspect && !history.between(earlier.clock, clock + 1).some(({ kind }) => moves.has(kind))) {
      yield ["without a fault an activity starts once", subject]
    }
  }
  for (const part of partsOf(program.body)) {
    if (part.kind !== "activity" || !part.isSteady) continue
    // an interruption may come between two attempts
    for (const { subject } of sure(notes, "starts").filter((one) => one.subject.startsWith(`${part.name}/`))) {
      if (notes.some((note) => note.kind === "recalls" && note.subject === subject)) continue
      yield ["an activity that has started finishes", subject]
    }
  }
}

function* judgeItems({ program, run: { design, history }, taken }: Evidence): Iterable<Finding> {
  const hasFault = design.storeFails || design.isReplicated ||
    history.episodes.some(({ kind }) => moves.has(kind) || kind === "full store" || kind === "pause")
  for (const { name } of hasFault ? [] : partsOf(program.body)) {
    if (taken.indexOf(name) < taken.lastIndexOf(name)) yield ["without a fault an item is taken once", name]
  }
}

function* judgeCompensations({ notes, program, result }: Evidence): Iterable<Finding> {
  const undoable = new Set(
    partsOf(program.body).filter((one) => one.kind === "activity" && one.undo).map((one) => one.name)
  )
  const finishedIn = (some: ReadonlyArray<Note>) =>
    some.filter(({ kind, subject, value }) => kind === "gets" && undoable.has(subject) && !isFailure(value))
      .map(({ subject }) => subject)
  const isPrefix = (a: ReadonlyArray<string>, b: ReadonlyArray<string>) => a.every((name, i) => name === b[i])
  const notesOf = (pass: Pass) => notes.filter((note) => note.pass === pass)
  const passes = notes.filter(({ kind }) => kind === "begins").map(({ pass }) => notesOf(pass))
  const wrong = sure(notes, "undoes").find(({ value }) => value !== result)
  if (wrong !== undefined) {
    const detail = `${wrong.subject} was undone for "${wrong.value}", and the result is "${result}"`
    return yield ["a compensation runs only for the failure of its execution", detail]
  }
  if (hasSucceeded(result)) return
  const law = "the finished activities are compensated in reverse order"
  const finished = passes.map((own) => finishedIn(own.filter(({ isSure }) => isSure)))
  let isComplete = finished.every(({ length }) => length === 0)
  for (const own of passes) {
    const due = finishedIn(own)
    const undone = own.filter(({ kind }) => kind === "undoes").map(({ subject }) => subject)
    if (!isPrefix(undone, due.toReversed())) yield [law, `a run has finished [${due}], and undone [${undone}]`]
    const hasEnded = (name: string) =>
      own.some(({ kind, subject }) => kind === "recalls" && subject === `undo-${name}/1`)
    isComplete ||= due.every(hasEnded) && finished.every((other) => isPrefix(other, due))
  }
  if (!isComplete) yield [law, `no run has undone all of [${finished.join("], [")}]`]
}

function* judgeCalls({ notes, program }: Evidence, replay: Replay): Iterable<Finding> {
  const law = "a call of an activity takes effect exactly once"
  const calls = worksOf(program).flatMap(({ calls: own, name }) =>
    own.map(({ plans }, i) => ({ plans, subject: callOf(name, i) }))
  )
  const committed = (id: number) => replay.steps.filter(({ plan }) => plan.id === id).length
  const owners = new Map<string, string>()
  for (const { plans, subject } of calls) {
    const answers = valuesOf(sure(notes, "hears", subject))
    if (answers.length > 1) yield [law, `${subject} got the steps ${answers.join(" and ")}`]
    for (const answer of answers) {
      if (owners.has(answer)) yield [law, `step ${answer} has answered ${owners.get(answer)} and ${subject}`]
      owners.set(answer, subject)
    }
    if (new Set(plans.map(({ id }) => committed(id))).size > 1) yield ["all parts commit or none", subject]
  }
  const made = new Set(notes.filter(({ kind }) => kind === "calls").map(({ subject }) => subject))
  for (const plan of new Set(calls.flatMap(({ plans }) => plans))) {
    const { length } = calls.filter(({ plans, subject }) => plans.includes(plan) && made.has(subject))
    if (committed(plan.id) > length) {
      yield [law, `${length} calls have made ${committed(plan.id)} steps of plan ${plan.id}`]
    }
  }
}

export const judge = (evidence: Evidence, replay: Replay): ReadonlyArray<Finding> =>
  [
    ...judgeDecisions(evidence),
    ...judgeStarts(evidence),
    ...judgeItems(evidence),
    ...judgeCompensations(evidence),
    ...judgeCalls(evidence, replay)
  ].map(([law, detail]) => [law, `execution ${evidence.program.number}: ${detail}`])
