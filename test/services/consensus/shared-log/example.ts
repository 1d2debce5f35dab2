import { programOf } from "../../../program.js"

/** Returns the arguments with which Node.js runs an example. */
export const example = async (name: string): Promise<Array<string>> => [
  await programOf(new URL(`../../../../examples/${name}.ts`, import.meta.url))
]
