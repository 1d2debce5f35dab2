/**
 * Parses the etcd logs of Porcupine: one register with compare-and-set. Lines have the form
 * `INFO jepsen.util - PROCESS :TYPE :F VALUE`, with tabs or blanks between the fields.
 *
 * A failed cas is a result: it compared and found a different value. So it becomes a completed operation with output
 * false. A failed read becomes `fail`, because it returned no value, and its process continues. `:info` is an unknown
 * outcome.
 *
 * @since 0.1.0
 */
import { ednNumber } from "../internal/edn.js"
import { exactNumber, processOf } from "../internal/numbers.js"
import type { RegisterInput, Value } from "../Specification.js"
import { collect, excerpt, forEachLine, type Imported, ImportError, OpenInputs, type Poll } from "./Source.js"

const LINE = /^INFO\s+jepsen\.util\s+-\s+(\d+)\s+:(invoke|ok|fail|info)\s+:(read|write|cas)\s+(.*?)\s*$/
const EXPECTED = "INFO jepsen.util - PROCESS :invoke|:ok|:fail|:info :read|:write|:cas VALUE"

/**
 * Parses one log. Empty lines are skipped. Any other line that is not an event is an error.
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, poll: Poll = () => {}): Imported<RegisterInput> | ImportError =>
  collect(null, (emit) => {
    const open = new OpenInputs<RegisterInput>()
    forEachLine(text, poll, (source, line) => {
      if (source.trim() === "") return
      const match = LINE.exec(source)
      if (match === null) throw new ImportError(line, EXPECTED, excerpt(source))
      const [, number = "", type, f = "", value = ""] = match
      const process = processOf(exactNumber(number) ?? number)
      const wrong = (expected: string) => new ImportError(line, expected, excerpt(source))
      if (type === "invoke") {
        const input = parseInput(f, value)
        if (input === undefined) throw wrong(f === "cas" ? ":cas [FROM TO]" : f === "read" ? ":read nil" : ":write INT")
        open.invoke(process, input)
        return emit(line, { type, process, input })
      }
      const input = open.complete(process, line, () => excerpt(source))
      if (input._tag.toLowerCase() !== f) {
        throw wrong(`the completion of process ${process}'s :${input._tag.toLowerCase()}`)
      }
      if (type === "info") return emit(line, { type: "info", process })
      if (type === "fail") {
        if (f === "cas") return emit(line, { type: "ok", process, output: false })
        return emit(line, { type: "fail", process })
      }
      if (f !== "read") return emit(line, { type: "ok", process, output: f === "cas" ? true : null })
      const output = parseValue(value)
      if (output === undefined) throw wrong(":ok :read INT or :ok :read nil")
      emit(line, { type: "ok", process, output })
    })
  }, poll)

const parseValue = (text: string): Value | undefined => text === "nil" ? null : ednNumber(text)

const parseInput = (f: string, value: string): RegisterInput | undefined => {
  if (f === "read") return value === "nil" ? { _tag: "Read" } : undefined
  if (f === "write") {
    const written = parseValue(value)
    return written === undefined ? undefined : { _tag: "Write", value: written }
  }
  const pair = /^\[\s*(\S+)\s+(\S+)\s*\]$/.exec(value)
  const from = parseValue(pair?.[1] ?? "")
  const to = parseValue(pair?.[2] ?? "")
  return from === undefined || to === undefined ? undefined : { _tag: "Cas", from, to }
}
