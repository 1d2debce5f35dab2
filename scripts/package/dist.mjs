// Writes the folder dist. The two parts of the package are independent, and are written at the same time.
// usage: node scripts/package/dist.mjs quick | package    scripts/build.mjs runs it.
import process from "node:process"

const parts = process.argv[2] === "quick"
  ? [import("./quick.mjs").then(({ writeQuickly }) => writeQuickly())]
  : [
    import("./declarations.mjs").then(({ writeDeclarations }) => writeDeclarations()),
    import("./library.mjs").then(({ writeLibrary }) => writeLibrary())
  ]
const outcomes = await Promise.allSettled(parts)
const errors = outcomes.filter(({ status }) => status === "rejected").map(({ reason }) => reason.message)
for (const error of errors) console.error(error)
if (errors.length > 0) process.exitCode = 1
