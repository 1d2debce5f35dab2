// The guide in plain Effect 4. The package for Effect 4 has it in this form. Only the comments that the guide prints are applied,
// so whoever follows them gets the same code.
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../package/manifest.mjs"
import { write } from "./stage.mjs"

const inEffect4 = (code) =>
  code.replaceAll(/^.* \/\/ Effect 4: remove this line\n/gm, "")
    .replaceAll(/ from ".*" \/\/ Effect 4: /g, " from ")
    .replaceAll(/= .*\s\/\/ Effect 4: /g, "= ")

export const writeGuide = () => {
  for (const page of readdirSync(join(root, "docs", "guide"))) {
    const text = readFileSync(join(root, "docs", "guide", page), "utf8")
    write(`docs/guide/${page}`, text.replaceAll(/^```ts\n.*?^```/gms, inEffect4))
  }
}
