/**
 * Formats traces as text: one event per line, followed by its messages, changes and answers.
 *
 * @since 0.1.0
 */
import { describe } from "./Difference.js"
import type { Claim, Message, Trace } from "./Trace.js"
import { answerLines, changes, continuation } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * Returns the trace as text. Properties are listed when their value changes, and the last step explains those that it
 * violates. Control characters in names and messages are escaped.
 *
 * @example
 * ```ts
 * import { ActionModel, Explorer, TraceText } from "synod/lab"
 *
 * const model = ActionModel.make<{ readonly n: number }>({
 *   name: "counter",
 *   initial: [{ n: 0 }],
 *   actions: [{ name: "add", reads: ["n"], step: ({ n }) => [{ n: n + 1 }] }],
 *   properties: []
 * })
 * const place = Explorer.ofActions(model).visit([0, 0, 0]) // after two steps
 * if (typeof place !== "string") console.log(TraceText.toText(place.trace))
 * ```
 *
 * @since 0.1.0
 * @category rendering
 */
export const toText = (trace: Trace): string => {
  const lines = [trace.title, ...(trace.finding === undefined ? [] : [trace.finding])]
  for (const [i, step] of trace.steps.entries()) {
    const before = new Map(trace.steps[i - 1]?.claims.map((claim) => [claim.name, said(claim)]))
    const claims = step.claims.flatMap((claim) => [
      ...before.get(claim.name) === said(claim) ? [] : [`${claim.name}: ${said(claim)}`],
      ...i === trace.steps.length - 1 ? claim.explanation?.split("\n").map((line) => `  ${line}`) ?? [] : []
    ])
    lines.push(`${i}. ${step.label}`)
    for (const line of [...effectLines(trace, i), ...claims]) lines.push(`     ${line}`)
  }
  const end = continuation(trace)
  if (end !== undefined) lines.push(end)
  return `${lines.map(visible).join("\n")}\n`
}

/**
 * Returns a line for each message, change and answer of a step.
 *
 * @internal
 */
export const effectLines = (trace: Trace, i: number): ReadonlyArray<string> => {
  const step = trace.steps[i]!
  const lost = step.kind === "drop" ? [] : trace.messages.filter(({ ended, fate }) => ended === i && fate === "lost")
  return [
    ...trace.messages.filter(({ isCopy, sent }) => sent === i && !isCopy).map(sending),
    ...lost.map((message) => `loses ${passage(message)}`),
    ...changes(trace, i).map(describe),
    ...answerLines(step)
  ].map(visible)
}

const sending = (message: Message): string => `sends ${passage(message)}`

const passage = ({ content, from, to }: Message): string =>
  `${from} -> ${to} ${typeof content === "string" ? content : Value.text(content)}`

// oxlint-disable-next-line no-control-regex -- these are what is shown
const visible = (line: string): string => line.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g, escaped)

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`

const said = ({ holds, thrown }: Claim): string => thrown === undefined ? String(holds) : `threw: ${thrown}`
