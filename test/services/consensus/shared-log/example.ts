import { programOf } from "../../../program.js"

/** Runs the example of the package for Effect 4. */
export const example = async (name: string): Promise<Array<string>> => [
  await programOf(new URL(`../../../../examples/${name}.ts`, import.meta.url))
]
