/** The catalogue of the package, together with the models of this folder. */
import { entries as shipped, type Entry } from "../../src/lab/catalogue/Catalog.js"
import * as own from "./index.js"

export { build, type Entry } from "../../src/lab/catalogue/Catalog.js"

export const entries: ReadonlyArray<Entry> = [...shipped, ...Object.values(own)]

export const find = (name: string): Entry | undefined => entries.find((entry) => entry.name === name)
