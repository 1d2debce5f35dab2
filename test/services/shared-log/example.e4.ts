import { repository } from "../../edition/repository.js"
import { programOf } from "../../program.js"

/** Runs the example in the form that the package for Effect 4 has. */
export const example = async (name: string): Promise<Array<string>> => {
  const { writeExamples } = await import(`${repository}scripts/effect4/examples.mjs`)
  writeExamples()
  return [await programOf(new URL(`../../../examples/${name}.ts`, import.meta.url))]
}
