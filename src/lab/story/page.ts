/** Draws records as a page. */
import type { JournalRecord } from "../../durable/internal/journal/Journal.js"
import { linesOf } from "./text.js"

export const pageOf = (
  records: ReadonlyArray<JournalRecord>,
  { failure, title }: { readonly title: string; readonly failure: string }
): string =>
  `<!doctype html><meta charset="utf-8"><pre>${
    [title, ...linesOf(records), failure].join("\n").replace(/[<&]/g, (one) => `&#${one.charCodeAt(0)};`)
  }</pre>`
