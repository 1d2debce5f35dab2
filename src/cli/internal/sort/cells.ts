/** The cells of a column as keys whose bytes sort like them. An empty cell comes last. */
import { quoted } from "../../Output.js"
import { keyBytes, type NumberType, writeKey } from "./numberLines.js"

export type CellType = NumberType | "text"

export interface Keys {
  readonly type: CellType
  readonly width: number
  /** Why the guessed type may give another order than the user expects. */
  readonly doubt?: string | undefined
  /** Throws an Error if the cell does not have the type. */
  readonly write: (cell: string, line: number, target: Buffer, at: number) => void
}

/** Maximum bytes of a text to sort by. All keys are as long as the longest one. */
const maxText = 1_024

const scratch = new Uint8Array(keyBytes)

const shown = (cell: string): string => quoted(Buffer.from(cell.slice(0, 40), "latin1").toString())

/** How R, spreadsheets and databases write a missing number. */
const isMissing = (cell: string): boolean => /^(?:#?N\/?A|NULL|\\N)?$/i.test(cell)

/** Whether a number without an exponent has digits that a float64 loses. */
const isTooLong = (cell: string): boolean => {
  const [, whole = "", fraction = ""] = cell.length > 15 && /^[-+]?(\d*)(?:[.,](\d*?)0*)?$/.exec(cell) || []
  return !Number.isSafeInteger(Number(whole)) || (whole + fraction).replace(/^0+/, "").length > 17
}

/** Returns what two times must have in common to sort by their bytes, or undefined for any other cell. */
const formOfTime = (cell: string): string | undefined => {
  const [, separator, clock = "", zone = ""] = /^\d{4}-\d\d-\d\d([T ])([\d:.,]+)(.*)$/.exec(cell) ?? []
  // Z sorts after a digit, and the other zones before one
  return separator && `${separator}${clock.indexOf(":")}${zone}${zone === "Z" ? clock.length : ""}`
}

/** The names of months in English, German, French and Spanish, and of weekdays in English. Cells are Latin-1 bytes. */
const calendarWord = new RegExp(
  "(?<![a-z\\x80-\\xff])(?:jan(?:uary?|v|vier)?|feb(?:ruary?|rero)?|f.{1,2}v(?:r|rier)?|mar(?:ch|s|zo)?|m[\\x80-\\xff]{1,2}rz?|" +
    "a[pvb]r(?:il)?|ma[yi]|mayo|jun(?:e|i|io)?|juin|jul(?:y|i|io)?|juil(?:let)?|aug(?:ust)?|ao.{1,2}t|ago(?:sto)?|" +
    "sep(?:t|tember|ti?embre)?|o[ck]t(?:ober|[ou]bre)?|nov(?:ember|i?embre)?|de[cz](?:ember)?|" +
    "d[\\x80-\\xff]{1,2}c(?:embre)?|dic(?:iembre)?|ene(?:ro)?|(?:mon|fri|sun)(?:day)?|tue(?:sday)?|wed(?:nesday)?|" +
    "thu(?:rsday)?|sat(?:urday)?)(?![a-z\\x80-\\xff])",
  "i"
)

/** Whether a cell is a date, a period or an amount that begins with a word: `Jan 5 2024`, `May`, `Q1 2024`, `USD 10`. */
const isWordedValue = (cell: string): boolean =>
  cell.length <= 64 && (
    /^(?:(?:[QHW]|KW|CW) ?\d\d?[-/ ]\d{2,4}|(?:USD|EUR|GBP|CHF|JPY|CNY|INR|[A-Z]{1,2}\$) ?-?\d[\d.,]*)$/.test(cell) ||
    (/\d|^\S+$/.test(cell) && calendarWord.test(cell))
  )

/** A date, a time or an amount has no order as a text either. */
const adviceFor = (cell: string): string =>
  /\d[/:]\d|\d[.-]\d+[.-]\d|[$%\x80-\xff]/.test(cell) && /\d/.test(cell)
    ? "write dates as 2024-01-31 and amounts as plain numbers; --type text sorts by characters, so 10:30 precedes 9:30"
    : "--type text sorts by characters"

/** Sees all cells, and then decides their type and their decimal sign. */
export class ColumnSurvey {
  private longest = 0
  private cells = 0
  /** The cells that begin like a number, an amount or a date, except for dates that sort as text. */
  private numeric = 0
  private readonly integers = new Set<NumberType>(["int64", "uint64"])
  /** The decimal signs that cannot separate thousands, and a cell in which each sign can. */
  private readonly signs = new Set<string>()
  private readonly unclear = new Map<string, string>()

  /** A number whose last digits a float64 would lose. */
  private huge: string | undefined = undefined

  /** The dates and amounts that begin with a word. */
  private worded = 0
  private firstWorded: string | undefined = undefined

  private firstNumber: string | undefined = undefined
  /** The form of the first time, and a time in another form. */
  private form: string | undefined = undefined
  private otherTime: string | undefined = undefined

  constructor(private readonly delimiter: string) {}

  add(cell: string, line: number): void {
    this.longest = Math.max(this.longest, cell.length)
    if (isMissing(cell)) return
    this.cells++
    // the bytes of a currency sign may precede the digit, but not those of É
    if (/^[-+($.\x80-\xc2\xe0-\xff]{0,4}\d/.test(cell) && !/^\d{4}-\d\d-\d\d/.test(cell)) {
      this.numeric++
      this.firstNumber ??= `line ${line}: ${shown(cell)}`
    } else if (this.cells <= 1_000 + 4 * this.worded && isWordedValue(cell)) { // other columns of text are not slowed down
      this.worded++
      this.firstWorded ??= `line ${line}: ${shown(cell)}`
    }
    const form = formOfTime(cell)
    if (form !== undefined && form !== (this.form ??= form)) this.otherTime ??= `line ${line}: ${shown(cell)}`
    for (const type of this.integers) {
      if (!/^[-+]?\d+$/.test(cell) || !writeKey(cell, type, scratch, 0)) this.integers.delete(type)
    }
    if (isTooLong(cell)) this.huge ??= `line ${line}: ${shown(cell)}`
    const sign = /^[-+]?\d*([.,])\d/.exec(cell)?.[1]
    if (sign === undefined) return
    if (!/^[-+]?[1-9]\d{0,2}[.,]\d{3}$/.test(cell)) this.signs.add(sign)
    else if (!this.unclear.has(sign)) this.unclear.set(sign, `line ${line}: ${shown(cell)}`)
  }

  private doubtOfText(): string | undefined {
    if (this.otherTime !== undefined) {
      return `${this.otherTime} has another zone or form than the times before it, and times are sorted as text; ` +
        "convert them to one zone and form"
    }
    if (this.worded > 0 && 2 * (this.worded + this.numeric) > this.cells) {
      return `${this.firstWorded} looks like a date or an amount, but is sorted as text, so Feb precedes Jan; ` +
        "write dates as 2024-01-31 and amounts as plain numbers, or confirm with --type text"
    }
    if (this.numeric < 2) return undefined
    return `${this.firstNumber} and ${this.numeric - 1} more cells begin like numbers, but most do not, so 10 ` +
      "precedes 9; empty the cells without a number, or confirm with --type text"
  }

  keys(asked: CellType | undefined): Keys {
    const [integer = "float64"] = this.integers
    const type = asked ?? (2 * this.numeric >= this.cells ? integer : "text")
    if (type === "text") {
      if (this.longest > maxText) throw new Error(`the column has a text of more than ${maxText} bytes`)
      const width = Math.max(keyBytes, Math.ceil((this.longest + 1) / 4) * 4)
      return {
        type,
        width,
        doubt: asked === undefined ? this.doubtOfText() : undefined,
        write: (cell, _, target, at) => target.write(cell === "" ? "\x01" : `\0${cell}`, at, "latin1")
      }
    }
    const { delimiter, huge, signs, unclear } = this
    if (asked === undefined && type === "float64" && huge !== undefined) {
      throw new Error(
        `${huge} is too long for a float64, and the column fits no type of integers; --type float64 rounds it`
      )
    }
    const decimal = signs.has(".") ? "." : signs.has(",") || delimiter === ";" ? "," : "."
    const doubt = unclear.get(decimal === "." ? "," : ".") ?? (signs.size === 0 ? unclear.get(",") : undefined)
    if (doubt !== undefined) throw new Error(`${doubt} may have a separator of thousands; save the numbers without one`)
    return {
      type,
      width: keyBytes + 4,
      write: (cell, line, target, at) => {
        if (isMissing(cell)) target[at] = 1
        else if (!writeKey(cell.replace(decimal, "."), type, target, at + 1)) {
          throw new Error(
            `line ${line}: ${shown(cell)} is not a number of type ${type}; ${adviceFor(cell)}`
          )
        }
      }
    }
  }
}
