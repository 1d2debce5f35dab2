// Each edition begins with a check of the installed Effect. Node.js links all modules before it runs the first one, so
// the joined files must link with both versions: they import no names, and no module that only one version has.

/** The modules of `effect` that both versions have. All others are taken from its index. */
const common = new Set(
  `BigDecimal Cause Chunk Clock Config ConfigProvider Context Cron Data DateTime Deferred Duration Effect Equal
  Exit Fiber FiberHandle FiberMap FiberSet Function Hash HashMap HashSet Inspectable Layer LogLevel Logger Metric
  MutableRef Option Predicate PubSub Queue Random Redacted Ref Runtime Schedule Scheduler Schema SchemaAST Scope
  Sink Stream Supervisor Tracer`.split(/\s+/)
)

const packs = { 3: "npm pack", 4: "npm run pack:effect4" }

export const checkFile = "internal/edition.js"

/** Returns the module that refuses the other major version of Effect. */
export const checkOf = (major) => {
  const other = major === 3 ? 4 : 3
  const sentence = `This edition of synod is for Effect ${major}, but the application has Effect ${other}, ` +
    `so run \`${packs[other]}\` in a checkout of Synod, and then \`npm install FILE\` with the file that it prints`
  return `import * as Effect from "effect/Effect"\n` +
    `if (${major === 3 ? "" : "!"}Object.hasOwn(Effect, "forkChild")) throw new Error(${JSON.stringify(sentence)})\n`
}

const effectImport = /^import (?:(.+) from )?'effect\/(\w+)';$/gm

/** Rewrites the imports of a file that rollup has written. All lines keep their numbers. */
export const withCheck = (code, fileName) => {
  if (!/^import .*'@?effect\//m.test(code)) return code
  let count = 0
  const linkable = code.replaceAll(effectImport, (line, bindings, name) => {
    if (bindings === undefined) return common.has(name) ? line : ""
    if (common.has(name) && bindings.startsWith("*")) return line
    const whole = `effect$$${count++}`
    const pattern = bindings.startsWith("*")
      ? bindings.slice("* as ".length)
      : bindings.replaceAll(/([\w$]+) as ([\w$]+)/g, "$1: $2")
    return common.has(name)
      ? `import * as ${whole} from 'effect/${name}'; const ${pattern} = ${whole};`
      : `import * as ${whole} from 'effect'; const ${pattern} = ${whole}.${name};`
  })
  return `import './${"../".repeat(fileName.split("/").length - 1)}${checkFile}'; ${linkable}`
}
