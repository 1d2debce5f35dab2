/**
 * The dialog that repairs all that match a filter. It shows, previews and sends one value, its `input`. Closing it stops the repair
 * after the present page.
 */
import type { ComponentChildren as Children, VNode } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import type { Input } from "../../contract/actors/api.js"
import { defaultRate, type Group, RepairPass, type Tally } from "../../contract/actors/RepairPass.js"
import type { RepairItem, RepairPage } from "../../contract/actors/repairs.js"
import { participles } from "../../contract/actors/repairTexts.js"
import { messageOf } from "../data/api.js"
import { useInspector } from "../data/context.js"
import { counted, dateTime, idText, number, visible } from "../data/text.js"
import { DialogButton } from "./Change.js"
import { Dialog } from "./Dialog.js"
import { filterLabels, type Search } from "./filters.js"
import { Field, verbatim } from "./forms.js"
import { Notice } from "./layout.js"

const nouns = { repairDeadLetters: "dead letter", repairExecutions: "execution", repairTasks: "task" } as const

type Route = keyof typeof nouns
type Action = keyof typeof participles
type Call = (request: RepairPass["request"]) => Promise<RepairPage>

interface Props<R extends Route> {
  readonly route: R
  /** The preview is made anew when it changes. */
  readonly input: Input<R>
  readonly text: string
  readonly children?: Children
}

/** These cannot be undone, so the operator must type the action first. */
const finalActions: ReadonlyArray<Action> = ["cancel", "discard", "dismiss", "interrupt", "terminate"]

const maxListed = 500

/** A preview reads all that match, so it waits for a pause in the typing. */
const typingMillis = 300

const verbOf = (action: string): string => action[0]!.toUpperCase() + action.slice(1)

/** It first lists what the form shows, so that the form, the list and the dialog have one filter. */
export const RepairButton = ({ action, children, search }: { action: Action; search: Search; children: VNode }) => (
  <DialogButton verb={`${verbOf(action)} all`} isDestructive={finalActions.includes(action)} prepare={search.apply}>
    {children}
  </DialogButton>
)

/** `onPage` returns false to stop. */
const run = async (pass: RepairPass, call: Call, onPage: (items: ReadonlyArray<RepairItem>) => boolean) => {
  while (!pass.isDone) {
    const began = performance.now()
    const page = await call(pass.request)
    const { items, pause } = pass.take(page, performance.now() - began)
    await new Promise((resolve) => setTimeout(resolve, pause))
    if (!onPage(items)) return
  }
}

interface Preview {
  readonly subject: string
  readonly pass?: RepairPass
  readonly error?: string
}

/** `subject` names what `call` sends. */
const usePreview = (subject: string, call: Call): Preview => {
  const [preview, setPreview] = useState<Preview>({ subject })
  useEffect(() => {
    let isCurrent = true
    const pass = new RepairPass()
    const begin = () =>
      run(pass, call, () => isCurrent).then(
        () => isCurrent && setPreview({ subject, pass }),
        (error: unknown) => isCurrent && setPreview({ subject, error: messageOf(error) })
      )
    const timer = setTimeout(begin, typingMillis)
    return () => {
      clearTimeout(timer)
      isCurrent = false
    }
  }, [subject])
  return preview.subject === subject ? preview : { subject }
}

const Filter = ({ input, noun }: { input: Readonly<Record<string, unknown>>; noun: string }) => {
  const given = Object.entries(filterLabels).filter(([name]) => input[name] !== undefined)
  const textOf = (name: string) =>
    name === "since" || name === "until" ? dateTime(Number(input[name])) : idText(String(input[name]))
  return (
    <section class="subject filter" aria-label="Filter">
      {given.length === 0 && <strong>No filter: this takes every {noun} of the store.</strong>}
      {given.map(([name, label]) => (
        <p key={name}>
          <span class="quiet">{label}</span> <bdi class="id">{textOf(name)}</bdi>
        </p>
      ))}
    </section>
  )
}

const nameOf = ({ name, type }: Pick<RepairItem, "name" | "type">): string => `${visible(type)} ${idText(name)}`

const Groups = ({ groups, title }: { title: string; groups: ReadonlyArray<Group> }) =>
  groups.length === 0 ? null : (
    <section class="groups" aria-label={title}>
      <h3>{title}</h3>
      {groups.map(({ count, examples, text }) => (
        <div key={text}>
          <strong>{number(count)}</strong>
          <div>
            <p>{visible(text)}</p>
            <p class="quiet">such as {examples.map(nameOf).join(", ")}</p>
          </div>
        </div>
      ))}
    </section>
  )

interface Progress {
  readonly tally: Tally
  readonly total: number
  readonly isDone: boolean
  /** The first of those that are skipped or unknown. */
  readonly left: ReadonlyArray<RepairItem>
}

/**
 * A pass goes through all that still match. So what the preview has shown and the pass has not met needs no repair any more: an
 * attempt whose answer was lost has made it, or it has ended by itself.
 */
const Reached = ({ action, isDone, tally, total }: Progress & { action: Action }) => {
  const { needless, repaired, skipped, unknown } = tally
  const done = participles[action]
  const left = skipped + unknown - needless
  const gone = total - repaired - left
  return isDone && gone > 0
    ? (
      <p role="status">
        <strong>Done: {left === 0 ? "none is" : `${number(left)} may be`} left to {action}.</strong> Of the{" "}
        {number(total)} in the preview, this attempt has {done} {number(repaired)}. The other {number(gone)}{" "}
        no longer match, or an earlier attempt has {done} them.
      </p>
    )
    : (
      <p role="status">
        <strong>{isDone ? "Done: " : "Confirmed so far: "}{number(repaired)} of {number(total)} {done}</strong>, and
        {" "}
        {number(skipped)} skipped.{unknown > 0 && ` The outcome of ${number(unknown)} is unknown.`}
      </p>
    )
}

const Outcome = ({ action, isDone, left, tally, total }: Progress & { action: Action }) => (
  <>
    <progress max={total} value={isDone ? total : tally.repaired} />
    <Reached {...{ action, isDone, left, tally, total }} />
    {!isDone && <p class="quiet">Closing this stops it. If you start it again, it repairs nothing twice.</p>}
    <Groups title="Skipped" groups={tally.reasons} />
    {left.length > 0 && (
      <details>
        <summary>{left.length < maxListed ? "List them" : `List the first ${maxListed}`}</summary>
        {left.map((item) => (
          <p>
            {nameOf(item)}: <span class="quiet">{visible(item.detail ?? "")}</span>
          </p>
        ))}
      </details>
    )}
  </>
)

const previewText = (tally: Tally | undefined, noun: string, action: Action): string => {
  if (tally === undefined) return "Preparing the preview…"
  if (tally.ready + tally.skipped === 0) return `No ${noun} matches, so none is left to ${action}.`
  return `${counted(tally.ready, noun)} would be ${participles[action]}, and ${number(tally.skipped)} skipped.`
}

export const RepairMany = <R extends Route>({ children, input, route, text }: Props<R>) => {
  const { api } = useInspector()
  const { action } = input
  // in a dialog, people take "cancel" for the way out
  const word = action === "cancel" ? "delete" : action
  const noun = nouns[route]
  const isFinal = finalActions.includes(action)
  const [again, setAgain] = useState<number>()
  const [typed, setTyped] = useState("")
  const [rate, setRate] = useState(String(defaultRate))
  const [progress, setProgress] = useState<Progress>()
  const call: Call = (request) => api.change<Route>(route, { ...input, again, ...request })
  const { error, pass: preview } = usePreview(JSON.stringify([input, again]), call)
  const tally = preview?.tally
  const total = tally?.ready ?? 0
  const isOpen = useRef(true)
  useEffect(() => () => {
    isOpen.current = false
  }, [])

  const submit = async () => {
    const pass = new RepairPass(Number(rate), preview)
    let left: ReadonlyArray<RepairItem> = []
    const show = (items: ReadonlyArray<RepairItem>): boolean => {
      left = [...left, ...items.filter(({ outcome }) => outcome !== "repaired")].slice(0, maxListed)
      setProgress({ tally: pass.tally, total, isDone: pass.isDone, left })
      return isOpen.current
    }
    show([])
    await run(pass, call, show)
    return undefined
  }

  const things = progress === undefined ? (total > 0 ? counted(total, noun) : `${noun}s`) : "the rest"
  return (
    <Dialog
      title={`${verbOf(action)} all ${noun}s that match${progress === undefined ? "?" : ""}`}
      verb={progress?.isDone === true ? undefined : `${verbOf(word)} ${things}`}
      keep={isFinal && progress?.isDone !== true
        ? `Keep the ${progress === undefined ? `${noun}s` : "rest"}`
        : undefined}
      isReady={total > 0 && (!isFinal || typed === word)}
      submit={submit}
    >
      <Filter input={input} noun={noun} />
      {progress !== undefined ? <Outcome {...progress} action={action} /> : (
        <>
          {children}
          {error !== undefined
            ? <Notice tone="bad">{error}</Notice>
            : <strong>{previewText(tally, noun, action)}</strong>}
          <Groups title="Causes" groups={tally?.causes ?? []} />
          <Groups title="Restarts" groups={tally?.plans ?? []} />
          <Groups title="Skipped" groups={tally?.reasons ?? []} />
          {(again !== undefined || (tally?.needAgain ?? 0) > 0) && (
            <label>
              <input
                type="checkbox"
                checked={again !== undefined}
                onChange={() => setAgain(again === undefined ? preview?.previewedAt : undefined)}
              />{" "}
              Include those that were {participles[action]} before
            </label>
          )}
          <p class="quiet">{text}</p>
          <Field label="At most this many in a second">
            <input
              type="number"
              required
              min={1}
              max={10_000}
              value={rate}
              onInput={(event) => setRate(event.currentTarget.value)}
            />
          </Field>
          {isFinal && (
            <Field
              label={
                <>
                  Type <code>{word}</code> to confirm
                </>
              }
            >
              <input {...verbatim} onInput={(event) => setTyped(event.currentTarget.value)} />
            </Field>
          )}
        </>
      )}
    </Dialog>
  )
}
