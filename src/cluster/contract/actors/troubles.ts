/** Joins the reports of all hosts, so that `synod admin status` and the inspector judge them alike. */
import type { CauseGroup, HostReport, OpenTransaction, Overview } from "./data.js"
import { firstGroups, joinGroups, joinTasks, kindOf } from "./groups.js"

/** A send that carries a part of a transaction has this type as its sender, and the id of the attempt. It is no actor. */
export const isTransaction = ({ type }: { readonly type: string }): boolean => type === "(transaction)"

/** A busy cluster always has younger transactions. They would bury the lasting ones, so the overviews only count them. */
const lasts = ({ seconds }: OpenTransaction): boolean => seconds >= 1

/** A host also counts a locked actor as slow. That is no long job, and the list of transactions has it. */
const longJobsOf = ({ slow }: HostReport) => slow.filter(({ isLock }) => isLock !== true)

const oldestFirst = (a: { readonly seconds: number }, b: { readonly seconds: number }) => b.seconds - a.seconds

/** Joins the entries of several hosts. An entry for many tasks then says how many they are. */
const troubledOf = (entries: HostReport["stuck"]): HostReport["stuck"] =>
  joinTasks(entries).map((one) => {
    const count = one.tasks?.count ?? 1
    return count === 1 ? one : { ...one, reason: `${count} tasks, for example: ${one.reason}` }
  })

/** Adds up the backlogs that several hosts have of one class. The oldest come first. */
const backlogsOf = (reports: ReadonlyArray<HostReport>) => {
  const all = reports.flatMap(({ backlogs }) => backlogs).sort((a, b) => b.oldestSeconds - a.oldestSeconds)
  const sums = new Map<string, typeof all[number]>()
  for (const one of all) {
    const key = `${kindOf(one)} ${one.name}`
    const older = sums.get(key)
    sums.set(
      key,
      older === undefined ? one : { ...older, waiting: older.waiting + one.waiting }
    )
  }
  return [...sums.values()]
}

export const troublesOf = (reports: ReadonlyArray<HostReport>) => {
  const joined = <A>(name: keyof HostReport, items: ReadonlyArray<A>) => ({
    items,
    isComplete: !reports.some(({ incomplete }) => incomplete.includes(name))
  })
  const total = (partOf: (report: HostReport) => number) => reports.reduce((sum, one) => sum + partOf(one), 0)
  const sends = reports.flatMap(({ waitingSends }) => waitingSends)
  return {
    stuck: joined("stuck", troubledOf(reports.flatMap(({ stuck }) => stuck))),
    slow: joined("slow", troubledOf(reports.flatMap(longJobsOf))),
    backlogs: joined("backlogs", backlogsOf(reports)),
    paused: joined("paused", reports.flatMap(({ paused }) => paused)),
    sends: joined("waitingSends", sends.sort((a, b) => Number(a.isPaused) - Number(b.isPaused) || oldestFirst(a, b))),
    transactions: {
      items: reports.flatMap(({ transactions }) => transactions).filter(lasts).sort(oldestFirst),
      // a host lists its oldest ones, so its list lacks no lasting one if it ends with a young one
      isComplete: !reports.some(({ incomplete, transactions }) =>
        incomplete.includes("transactions") && transactions.every(lasts)
      )
    },
    /** These also count what the lists leave out. A shard of a task does not count as an actor. */
    stuckCount: total(({ figures }) => (figures["stuckActors"] ?? 0) - (figures["stuckShards"] ?? 0)),
    sendCount: total(({ figures }) => figures["waitingSends"] ?? 0),
    transactionCount: total(({ figures }) => figures["transactions"] ?? 0),
    lockCount: total(({ figures }) => figures["lockedActors"] ?? 0),
    waiterCount: total(({ figures }) => figures["lockWaiters"] ?? 0)
  }
}

/** Says why the reports leave out some partitions, so that each count from them may be too low. */
export const reportGapOf = ({ hosts, partitions }: Overview): string | null => {
  const silent = hosts.filter(({ partitions, report }) => partitions > 0 && report === null).map(({ node }) => node)
  if (silent.length > 0) return `${silent.join(", ")} ${silent.length === 1 ? "has" : "have"} sent no report`
  const owned = hosts.reduce((sum, host) => sum + host.partitions, 0)
  return owned < partitions.length ? "some partitions are moving, or have no host" : null
}

const maxGroups = 50

const gapOf = ({ hosts, partitions }: Overview): string | null => {
  const counted = hosts.flatMap(({ report }) => report?.causes.partitions ?? [])
  if (counted.length === partitions.length && new Set(counted).size === counted.length) return null
  const reasons = hosts.filter(({ partitions }) => partitions > 0).flatMap(({ node, report }) => {
    if (report === null) return `${node} has sent no report`
    if (report.causes.problem !== null) return `${node} cannot count: ${report.causes.problem}`
    return report.causes.isCounting ? `${node} is still counting` : []
  })
  return reasons[0] ?? "some partitions are moving, or have no host"
}

/** Returns the troubled executions and the dead letters of the whole store. `gap` says why the counts are incomplete. */
export const causesOf = (overview: Overview) => {
  const parts = overview.hosts.flatMap(({ report }) => report?.causes ?? [])
  return {
    groups: firstGroups(joinGroups(parts.flatMap(({ groups }) => groups)), maxGroups),
    gap: gapOf(overview),
    isCounting: parts.some(({ isCounting }) => isCounting),
    hasAllDeclared: parts.every(({ hasAllDeclared }) => hasAllDeclared)
  }
}

export type Causes = ReturnType<typeof causesOf>

export const countOf = ({ groups }: Causes, trouble: CauseGroup["trouble"]): number =>
  groups.reduce((sum, group) => group.trouble === trouble ? sum + group.count : sum, 0)

/** Returns the filter of the list that has the members of a group. */
export const filterOf = ({ id, name, status }: CauseGroup): Readonly<Record<string, string>> => (
  { ...status !== null && { workflow: name, status }, cause: id ?? "" }
)

const phrases = {
  blocked: "blocked",
  suspended: "suspended",
  compensation: "a compensation has failed",
  defect: "failed with a defect",
  retries: "retrying",
  failed: "failed",
  "dead letter": "dead letter"
}

/** Says what the members of a group are, such as `Payout, suspended`. */
export const titleOf = ({ name, status, tag, task, trouble }: CauseGroup): string => {
  const phrase = status === "running" && trouble === "defect" ? "held by a defect" : phrases[trouble]
  if (name === "") return phrase
  if (task !== undefined) return `task ${name}, ${phrase}`
  return `${tag === null ? name : `${tag} for ${name}`}, ${phrase}`
}
