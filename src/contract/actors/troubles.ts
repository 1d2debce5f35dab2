/** Joins the reports of all hosts, so that `synod actors status` and the inspector judge them alike. */
import type { HostReport, OpenTransaction } from "./data.js"

/** A send that carries a part of a transaction has this type as its sender, and the id of the attempt. It is no actor. */
export const isTransaction = ({ type }: { readonly type: string }): boolean => type === "(transaction)"

/** A busy cluster always has younger transactions. They would bury the lasting ones, so the overviews only count them. */
const lasts = ({ seconds }: OpenTransaction): boolean => seconds >= 1

/** A host also counts a locked actor as slow. That is no long job, and the list of transactions has it. */
const longJobsOf = ({ slow = [] }: HostReport) =>
  slow.filter(({ reason }) => !/^the transaction \S+ has locked it /.test(reason))

export const troublesOf = (reports: ReadonlyArray<HostReport>) => {
  const joined = <A>(name: keyof HostReport, items: ReadonlyArray<A>) => ({
    items,
    isComplete: !reports.some(({ incomplete }) => incomplete?.includes(name))
  })
  const oldestFirst = (a: { readonly seconds: number }, b: { readonly seconds: number }) => b.seconds - a.seconds
  const total = (countOf: (report: HostReport) => number) => reports.reduce((sum, one) => sum + countOf(one), 0)
  const sends = reports.flatMap(({ waitingSends = [] }) => waitingSends)
  return {
    stuck: joined("stuck", reports.flatMap(({ stuck }) => stuck).sort(oldestFirst)),
    slow: joined("slow", reports.flatMap(longJobsOf).sort(oldestFirst)),
    paused: joined("paused", reports.flatMap(({ paused }) => paused)),
    sends: joined("waitingSends", sends.sort((a, b) => Number(a.isPaused) - Number(b.isPaused) || oldestFirst(a, b))),
    transactions: {
      items: reports.flatMap(({ transactions = [] }) => transactions).filter(lasts).sort(oldestFirst),
      // a host lists its oldest ones, so its list lacks no lasting one if it ends with a young one
      isComplete: !reports.some(({ incomplete, transactions = [] }) =>
        incomplete?.includes("transactions") && transactions.every(lasts)
      )
    },
    /** These also count what the lists leave out. A host of 0.4.0 has only its list of stuck actors. */
    stuckCount: total(({ figures, stuck }) => figures["stuckActors"] ?? stuck.length),
    sendCount: total(({ figures }) => figures["waitingSends"] ?? 0),
    transactionCount: total(({ figures }) => figures["transactions"] ?? 0),
    lockCount: total(({ figures }) => figures["lockedActors"] ?? 0),
    waiterCount: total(({ figures }) => figures["lockWaiters"] ?? 0)
  }
}
