/** What is wrong with an actor, each with its repair. */
import type { Description } from "../../contract/actors/data.js"
import { type ActorProblem, actorProblemsOf, isUnknownActor, lockOf } from "../../contract/actors/problems.js"
import * as changes from "../changes.js"
import { linkTo } from "../data/routes.js"
import { counted, duration, visible } from "../data/text.js"
import { LetterRepairs } from "../DeadLetters.js"
import { ChangeButton } from "../parts/Change.js"
import { Notice } from "../parts/layout.js"
import { JobRepairs } from "./lists.js"

/** A shorter step would only make the page jump. */
const notableSeconds = 1

const looks = {
  start: { tone: "bad", title: "The actor cannot run" },
  step: { tone: "bad", title: "A step is stuck" },
  job: { tone: "bad", title: "A job is stuck" },
  other: { tone: "bad", title: "The actor is stuck" },
  letters: { tone: "bad", title: "Given up" },
  sends: { tone: "warn", title: "Held up" },
  gap: { tone: "warn", title: "A part is missing" }
} as const

export const Problems = ({ actor }: { actor: Description }) => {
  const problems = actorProblemsOf(actor)
  return (
    <>
      {isUnknownActor(actor) && (
        <Notice tone="neutral" title="No such actor">Check the id. A message to it would create the actor.</Notice>
      )}
      {!problems.some(({ kind }) => kind === "step") && <Wait actor={actor} />}
      {problems.map((problem) => (
        <Notice {...looks[problem.kind]} action={<Repairs actor={actor} problem={problem} />}>
          {visible(problem.text)}
          {problem.advice && <small>{problem.advice}.</small>}
        </Notice>
      ))}
    </>
  )
}

/** A lock or a step that lasts, but is no problem yet. */
const Wait = ({ actor }: { actor: Description }) => {
  const lock = lockOf(actor)
  const step = actor.activity?.step
  if (lock !== undefined) {
    return lock.seconds < notableSeconds ? null : (
      <Notice tone="warn" title={`Locked for ${duration(lock.seconds)}`}>
        {visible(lock.description)}. Its mailbox has {counted(lock.waiting, "message")}.
      </Notice>
    )
  }
  return !step || step.seconds < notableSeconds ? null : (
    <Notice
      tone="warn"
      title={`Busy for ${duration(step.seconds)}`}
      action={<ChangeButton {...changes.interrupt(actor, step)} />}
    >
      {visible(step.description)}
    </Notice>
  )
}

const Repairs = ({ actor, problem: { key, kind } }: { actor: Description; problem: ActorProblem }) => {
  const { activity, deadLetters: { items: letters }, id, jobs, type } = actor
  const tab = (name: string, text: string) => <a href={linkTo("actor", { type, id, tab: name })}>{text}</a>
  const job = jobs.items.find((one) => one.key === key)
  switch (kind) {
    case "step":
      return activity?.step
        ? (
          <>
            <span class="quiet">for {duration(activity.step.seconds)}</span>
            <ChangeButton {...changes.interrupt(actor, activity.step)} />
          </>
        )
        : null
    case "job":
      return job === undefined ? null : <JobRepairs actor={actor} job={job} />
    case "letters":
      return letters.length === 1 ? <LetterRepairs {...letters[0]!} /> : tab("dead-letters", "Show the dead letters")
    case "sends":
      return tab("sends", "Show the sends")
    default:
      return null
  }
}
