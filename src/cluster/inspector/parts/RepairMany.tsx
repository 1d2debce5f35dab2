/** The dialog that repairs all that match the filters of a list. Closing it stops the repair after the present page. */
import type { ComponentChildren as Children } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { defaultRate, type Group, RepairPass, type Tally } from "../../contract/actors/RepairPass.js"
import type { RepairItem, RepairPage } from "../../contract/actors/repairs.js"
import { participles } from "../../contract/actors/repairTexts.js"
import { messageOf } from "../data/api.js"
import { counted, idText, number, visible } from "../data/text.js"
import { Dialog } from "./Dialog.js"
import { Field, type Fields, verbatim } from "./forms.js"
import { Notice } from "./layout.js"

type Call = (request: RepairPass["request"] & { readonly again: number | undefined }) => Promise<RepairPage>

interface Props {
  readonly action: keyof typeof participles
  readonly noun: "dead letter" | "execution" | "task"
  readonly text: string
  /** If it cannot be undone, the operator must type the action first. */
  readonly isFinal?: boolean | undefined
  /** The input of `call`. The preview is made anew when it changes. */
  readonly input: object
  readonly call: Call
  readonly children?: Children
}

const maxListed = 500

/** A preview reads all that match, so it waits for a pause in the typing. */
const typingMillis = 300

export const verbOf = (action: string): string => action[0]!.toUpperCase() + action.slice(1)

/** `onPage` returns false to stop. */
const run = async (pass: RepairPass, call: Call, again: number | undefined, onPage: (page: RepairPage) => boolean) => {
  while (!pass.isDone) {
    const began = performance.now()
    const page = await call({ ...pass.request, again })
    const pause = pass.take(page, performance.now() - began)
    await new Promise((resolve) => setTimeout(resolve, pause))
    if (!onPage(page)) return
  }
}

interface Preview {
  readonly subject: string
  readonly tally?: Tally
  readonly time?: number | undefined
  readonly error?: string
}

const usePreview = ({ call, input }: Props, again: number | undefined): Preview => {
  const subject = JSON.stringify([input, again])
  const [preview, setPreview] = useState<Preview>({ subject })
  useEffect(() => {
    let isCurrent = true
    const pass = new RepairPass()
    const begin = () =>
      run(pass, call, again, () => isCurrent).then(
        () => isCurrent && setPreview({ subject, tally: pass.tally, time: pass.previewedAt }),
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

const Outcome = ({ done, isDone, left, tally, total }: Progress & { done: string }) => (
  <>
    <progress max={total} value={isDone ? total : tally.repaired} />
    <p role="status">
      <strong>{isDone ? "Done: " : ""}{number(tally.repaired)} of {number(total)} {done}</strong>, and{" "}
      {number(tally.skipped)} skipped.{tally.unknown > 0 && ` The outcome of ${number(tally.unknown)} is unknown.`}
    </p>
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

export const RepairMany = (props: Props) => {
  const { action, call, children, isFinal = false, noun, text } = props
  const [again, setAgain] = useState<number>()
  const [typed, setTyped] = useState("")
  const [progress, setProgress] = useState<Progress>()
  const { error, tally, time } = usePreview(props, again)
  const isOpen = useRef(true)
  useEffect(() => () => {
    isOpen.current = false
  }, [])

  const submit = async ({ rate }: Fields) => {
    const pass = new RepairPass(Number(rate ?? defaultRate), time)
    let left: ReadonlyArray<RepairItem> = []
    const show = (items: ReadonlyArray<RepairItem>): boolean => {
      left = [...left, ...items.filter(({ outcome }) => outcome !== "repaired")].slice(0, maxListed)
      setProgress({ tally: pass.tally, total: tally?.ready ?? 0, isDone: pass.isDone, left })
      return isOpen.current
    }
    show([])
    await run(pass, call, again, ({ items }) => show(items))
    return undefined
  }

  const done = participles[action]
  return (
    <Dialog
      title={`${verbOf(action)} all ${noun}s that match${progress === undefined ? "?" : ""}`}
      verb={progress?.isDone === true ? undefined : verbOf(action)}
      isDestructive={isFinal}
      isReady={tally !== undefined && tally.ready > 0 && (!isFinal || typed === action)}
      submit={submit}
    >
      {progress !== undefined ? <Outcome {...progress} done={done} /> : (
        <>
          {children}
          {error !== undefined ? <Notice tone="bad">{error}</Notice> : (
            <p class="subject">
              {tally === undefined
                ? "Preparing the preview…"
                : `${counted(tally.ready, noun)} would be ${done}, and ${number(tally.skipped)} skipped.`}
            </p>
          )}
          <Groups title="Causes" groups={tally?.causes ?? []} />
          <Groups title="Restarts" groups={tally?.plans ?? []} />
          <Groups title="Skipped" groups={tally?.reasons ?? []} />
          {(again !== undefined || (tally?.needAgain ?? 0) > 0) && (
            <label>
              <input
                type="checkbox"
                checked={again !== undefined}
                onChange={() => setAgain(again === undefined ? time : undefined)}
              />{" "}
              Include those that were {done} before
            </label>
          )}
          <p class="quiet">{text}</p>
          <Field label="At most this many in a second">
            <input name="rate" type="number" required min={1} max={10_000} defaultValue={defaultRate} />
          </Field>
          {isFinal && (
            <Field
              label={
                <>
                  Type <code>{action}</code> to confirm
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
