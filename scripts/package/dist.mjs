// Writes the folder dist. Its two parts are independent, and are written at the same time.
// usage: node scripts/package/dist.mjs    scripts/build.mjs runs it.
import process from "node:process"
import { writeDeclarations } from "./declarations.mjs"
import { docstringsForEffect3 } from "./effect3.mjs"
import { writeLibrary } from "./library.mjs"
import { publicModules, root } from "./manifest.mjs"

const outcomes = await Promise.allSettled([
  writeDeclarations(root, publicModules(), docstringsForEffect3),
  writeLibrary(root, publicModules(), 3)
])
const errors = outcomes.filter(({ status }) => status === "rejected").map(({ reason }) => reason.message)
for (const error of errors) console.error(error)
if (errors.length > 0) process.exitCode = 1
