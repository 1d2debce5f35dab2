/**
 * Parses transaction histories of IsoVista. Each line is one access, `r(KEY,VALUE,SESSION,TXN)` or
 * `w(KEY,VALUE,SESSION,TXN)`, with non-negative integers.
 *
 * The lines of a transaction are contiguous within its session, and the transactions of a session are in order. TXN -1
 * is an aborted transaction. There is no real time: the events are in the order of the file, and only the order within
 * a session has a meaning. The result holds the accesses twice: `transactions` has whole transactions, and `history`
 * has single accesses, where those of aborted transactions have failed.
 *
 * Keys start as null. IsoVista fills its table with zeros before the run, and records this as transaction 0 of session
 * 0, which writes 0 to every key. No client ran this transaction, so its lines become reads of the initial value. A
 * read of 0 becomes null if no other transaction wrote 0 to that key.
 *
 * @since 0.1.0
 */
import type { ProcessId } from "../History.js"
import { exactNumber, processOf } from "../internal/numbers.js"
import type { KeyValueInput } from "../Specification.js"
import type { ReadOrWrite, Transaction } from "../Transactions.js"
import { collect, excerpt, forEachLine, type Imported, ImportError, type Poll } from "./Source.js"

const LINE = /^([rw])\(\s*(\d+)\s*,\s*(\d+)\s*,\s*(\d+)\s*,\s*(-1|\d+)\s*\)$/
const EXPECTED =
  "r(KEY,VALUE,SESSION,TXN) or w(KEY,VALUE,SESSION,TXN) with non-negative integers, TXN -1 for an aborted one"

interface Access extends ReadOrWrite {
  readonly line: number
  readonly session: ProcessId
  readonly transaction: number
}

/**
 * Parses one file. Empty lines are skipped. Any other line that is not an access is an error.
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, poll: Poll = () => {}): Imported<KeyValueInput> | ImportError => {
  const transactions: Array<Transaction> = []
  const imported = collect<KeyValueInput>(null, (emit) => {
    const accesses = resolveInitial(parseLines(text, poll))
    for (const { key, kind, line, session, transaction, value } of accesses) {
      poll()
      emit(line, {
        type: "invoke",
        process: session,
        input: kind === "read" ? { _tag: "Get", key } : { _tag: "Put", key, value }
      })
      if (transaction < 0) emit(line, { type: "fail", process: session })
      else emit(line, { type: "ok", process: session, output: kind === "read" ? value : null })
    }
    for (const each of group(accesses)) transactions.push(each)
  }, poll)
  return imported instanceof ImportError
    ? imported
    : { ...imported, isTimed: false, transactions: { initial: null, transactions } }
}

const parseLines = (text: string, poll: Poll): ReadonlyArray<Access> => {
  const accesses: Array<Access> = []
  forEachLine(text, poll, (untrimmed, line) => {
    const source = untrimmed.trim()
    if (source === "") return
    const match = LINE.exec(source)
    const [key, value, session, transaction] = (match ?? []).slice(2).map(exactNumber)
    if (key === undefined || value === undefined || session === undefined || typeof transaction !== "number") {
      throw new ImportError(line, EXPECTED, excerpt(source))
    }
    const kind = match?.[1] === "r" ? "read" : "write"
    accesses.push({ line, kind, key: String(key), value, session: processOf(session), transaction })
  })
  return accesses
}

const resolveInitial = (accesses: ReadonlyArray<Access>): ReadonlyArray<Access> => {
  const isFirst = ({ session, transaction }: Access) => session === 0 && transaction === 0
  const first = accesses.find(({ session }) => session === 0)
  const isStated = first !== undefined && isFirst(first) &&
    accesses.every((access) => !isFirst(access) || (access.kind === "write" && access.value === 0))
  const isInitial = (access: Access) => isStated && isFirst(access)
  const zeroed = new Set(
    accesses.filter((access) => access.kind === "write" && access.value === 0 && !isInitial(access)).map(({ key }) =>
      key
    )
  )
  return accesses.map((access) => {
    if (isInitial(access)) return { ...access, kind: "read", value: null }
    return access.kind === "read" && access.value === 0 && !zeroed.has(access.key) ? { ...access, value: null } : access
  })
}

const group = (accesses: ReadonlyArray<Access>): ReadonlyArray<Transaction> => {
  const transactions: Array<
    { readonly id: number; readonly session: ProcessId; readonly accesses: Array<ReadOrWrite> }
  > = []
  const sessionOf = new Map<number, ProcessId>()
  const current = new Map<ProcessId, typeof transactions[number]>()
  for (const { key, kind, line, session, transaction, value } of accesses) {
    let open = current.get(session)
    if (open?.id !== transaction) {
      const owner = sessionOf.get(transaction)
      if (owner !== undefined) {
        throw new ImportError(
          line,
          "the lines of a transaction next to each other, in one session",
          `transaction ${transaction} again`
        )
      }
      if (transaction >= 0) sessionOf.set(transaction, session)
      open = { id: transaction, session, accesses: [] }
      current.set(session, open)
      transactions.push(open)
    }
    open.accesses.push({ kind, key, value })
  }
  return transactions.map((each) => ({ ...each, outcome: each.id < 0 ? "aborted" : "committed" }))
}
