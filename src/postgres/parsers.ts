/**
 * How Synod's own connections turn the text of a column into a value. The parsers of the package `pg` are global, and
 * an application may replace them for its own tables.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type * as Pg from "pg"

/** The setting `bytea_output` chooses between hexadecimal digits and octal escapes. */
const bytesOf = (text: string): Uint8Array =>
  text.startsWith("\\x") ? Buffer.from(text.slice(2), "hex") : Buffer.from(
    text.replaceAll(
      /\\(\\|[0-7]{3})/g,
      (_, code: string) => code === "\\" ? code : String.fromCharCode(Number.parseInt(code, 8))
    ),
    "latin1"
  )

const [boolean, bytea] = [16, 17]

const parseBoolean = (text: string): boolean => text === "t"
const asText = (text: string): string => text

/** All other types stay text. `columns.ts` reads integers from their digits. */
export const parsers: Pg.CustomTypesConfig = {
  getTypeParser: (type: number) => type === bytea ? bytesOf : type === boolean ? parseBoolean : asText
}
