/** The rules of the driver as tables. A row names the facts that are true, and all others are false. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import * as decisions from "synod/durable/workflows/internal/driver/decisions"
import { Run } from "synod/durable/workflows/internal/run/Run"
import { expect, it } from "vitest"
import { repository } from "../../repository.js"

const facts = (names) => new Proxy({}, { get: (_, name) => names.split(" ").includes(name) })

const suspend = { _tag: "Suspend", failure: "" }
const crash = { _tag: "Crash" }
const block = { _tag: "Block", cause: "diverged" }
const full = { _tag: "Block", cause: "full", isInterruptible: true }
const close = (isInterrupted) => ({ _tag: "Close", isInterrupted })

it("a run passes through its phases in one direction", () => {
  const tags = ["Running", "Closing", "Ending", "Ended", "Abandoned", "Over"]
  const mayFollow = (from, to) => {
    try {
      Run.prototype.enter.call({ phase: { _tag: from } }, { _tag: to })
      return true
    } catch {
      return false
    }
  }
  expect(tags.map((from) => tags.filter((to) => mayFollow(from, to)).join())).toEqual(
    ["Closing,Abandoned", "Ending,Abandoned", "Ended,Abandoned", "Abandoned", "Over", ""]
  )
})

it.each([
  ["Running", "", "new work"],
  ["Ending", "", "new work"],
  ["Running", "isDry", "dry run"],
  ["Running", "isDry isReplaying", "replay"],
  ["Ending", "isReplaying", "replay"],
  ["Closing", "isReplaying", "closing"],
  ["Running", "hasGivenUp isReplaying", "finishing"],
  ["Closing", "isAhead", "ahead"],
  ["Running", "isAhead isReplaying", "ahead"]
])("the stage of %s with [%s] is %s", (phase, names, stage) => {
  expect(decisions.stageOf(phase, facts(names))).toBe(stage)
})

it.each([
  ["hasResults hasDueSleep", "record"],
  ["isFull", "record"],
  ["isFull hasResults", "block"],
  ["isFull hasDueSleep", "block"],
  ["isFull isInterrupted hasResults", "record"],
  ["isFull isInterrupted hasDueSleep", "end sleeps"]
])("arrivals with [%s]: %s", (names, decision) => {
  expect(decisions.forArrivals(facts(names))).toBe(decision)
})

it.each([
  ["", "those that fit"],
  ["isFull", "block"],
  ["hasRecordedStart", "recorded"],
  ["hasRecordedStart isFull", "recorded"],
  ["isDry hasRecordedStart", "none"],
  ["isDry hasRecordedStart isFull", "block"]
])("requests with [%s]: %s", (names, decision) => {
  expect(decisions.forRequests(facts(names))).toBe(decision)
})

it.each([
  ["", "start"],
  ["hasActivities", "write"],
  ["hasActivities isAnnounced", "start"],
  ["hasActivities isAnnounced hasNewEntries", "write"],
  ["hasActivities isBehind", "write"],
  ["hasActivities isAnnounced isBehind", "catch up"],
  ["hasActivities isAnnounced isBehind isWorking", "start"]
])("before a start with [%s]: %s", (names, decision) => {
  expect(decisions.beforeStart(facts(names))).toBe(decision)
})

it.each([
  ["open", "", undefined, undefined, close(false)],
  ["open", "hasFailed", undefined, undefined, close(false)],
  ["open", "hasFailed", undefined, suspend, suspend],
  ["open", "hasFailed", block, suspend, block],
  ["failed", "hasFailed hasStoredEnding", undefined, suspend, close(false)],
  ["interrupted", "", undefined, undefined, close(false)],
  ["interrupted", "", suspend, undefined, suspend],
  ["interrupted", "hasStoredEnding", undefined, undefined, close(true)],
  ["interrupted", "hasFailed", undefined, crash, close(true)],
  ["interrupted", "hasFailed", suspend, undefined, close(true)],
  ["interrupted", "hasFailed", full, undefined, close(true)],
  ["interrupted", "hasFailed", block, undefined, block]
])("after a body that is %s with [%s], the stop %j and its own %j: %j", (course, names, stop, own, decision) => {
  expect(decisions.afterBody(course, facts(names), stop, own)).toEqual(decision)
})

it.each([
  ["open", undefined, false, "store timers"],
  ["failed", undefined, false, "wait"],
  ["interrupted", undefined, false, "wait"],
  ["interrupted", suspend, true, "await activities"],
  ["interrupted", suspend, false, "overrule stop"],
  ["interrupted", full, false, "overrule stop"],
  ["interrupted", block, false, "halt"],
  ["interrupted", crash, false, "halt"],
  ["open", suspend, false, "halt"]
])("a stalled run that is %s, with the stop %j and working %s: %s", (course, stop, isWorking, decision) => {
  expect(decisions.whenStalled(course, stop, isWorking)).toBe(decision)
})

it.each([
  ["open", "", "idle"],
  ["open", "mayWork", "stay"],
  ["open", "mayWork isAsleep", "sleep"],
  ["open", "isLeaving isMainWaiting", "idle"],
  ["open", "isLeaving", "move"],
  ["open", "isLeaving isMainWaiting isAsleep", "move"],
  ["open", "isLeaving isMainWaiting hasRequests", "move"],
  ["open", "isLeaving isInOwnCode", "await body"],
  ["failed", "isAsleep", "await failure"],
  ["failed", "isLeaving", "move"],
  ["interrupted", "isInOwnCode", "await body"],
  ["interrupted", "isLeaving isAsleep", "interrupt"],
  ["interrupted", "isLeaving hasRequests", "move"]
])("a waiting run that is %s with [%s]: %s", (course, names, decision) => {
  expect(decisions.howToWait(course, facts(names))).toBe(decision)
})

it.each([
  ["", "close"],
  ["mayWork", "await branch"],
  ["mayWork isLeaving", "close"],
  ["hasItems mayWork", "await items"],
  ["hasItems isLeaving", "move"]
])("an interruption with [%s]: %s", (names, decision) => {
  expect(decisions.forInterruption(facts(names))).toBe(decision)
})

it.each([
  [0, "", 1_000],
  [30, "isMainWaiting", 4_000],
  [1_000_000, "", 601_000],
  [30, "isFailing", 7_201_000],
  [30, "mustLeave isFailing", 1_000],
  [30, "mustLeave isMainWaiting", 50]
])("a run with %i entries and [%s] stays for %i ms", (entries, names, millis) => {
  expect(decisions.idleMillis(1_000, entries, facts(names))).toBe(millis)
})

it("each test that the page of the design names exists", () => {
  const page = readFileSync(join(repository, "docs/internals/workflows.md"), "utf8")
  const folder = join(repository, "test/durable/workflows")
  const named = [...page.matchAll(/\| `(\w+)` \| "(.+)" \|/g)]
  const isIn = (file, title) =>
    readdirSync(folder).some((one) =>
      one.startsWith(`${file}.`) && readFileSync(join(folder, one), "utf8").includes(title)
    )
  expect(named.length).toBeGreaterThan(10)
  expect(named.filter(([, file, title]) => !isIn(file, title)).map(([row]) => row)).toEqual([])
})
