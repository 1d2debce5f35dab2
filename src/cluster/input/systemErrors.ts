/** The errors of the system in words. */
import * as util from "node:util"

/** Returns in a few words why the system refused a file. */
export const reasonOf = (error: unknown): string =>
  error instanceof Error ? wordsFor(Reflect.get(error, "code")) ?? error.message : String(error)

/** Replaces an error code of the system at the end of a text by words. */
export const inWords = (text: string): string => text.replace(/\bE[A-Z]+$/, (code) => wordsFor(code) ?? code)

const wordsFor = (code: unknown): string | undefined =>
  [...util.getSystemErrorMap().values()].find(([name]) => name === code)?.[1]
