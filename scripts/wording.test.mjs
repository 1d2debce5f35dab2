// Tests wording.mjs: it finds each phrase once in comments, messages and pages, but neither in code nor in good
// English.
import assert from "node:assert/strict"
import { findings } from "./wording.mjs"

const phrases = {
  "is none": ["throws if a node is none", "an id that is none"],
  "there is none": ["returns the leader, or nothing where there is none"],
  "unless told": ["8 MiB unless told"],
  "so many": ["a snapshot after so many entries", "a lease of so many seconds"],
  beside: ["Beside the log, a node keeps its vote", "it keeps something beside the state"],
  who: ["a message to who asked"],
  letter: ["each letter is encoded once"],
  door: ["requests come through one door"],
  release: ["data of the first release", "as in the previous release"],
  notes: ["the Paxos of the notes"],
  "for ever": ["a client waits for ever"],
  life: ["the log of an earlier life", "the node counts its lives"]
}

const good = [
  "none of them is here, and the state is none of these",
  "8 MiB unless told otherwise",
  "so many choices that no search visits them",
  "the index is beside the file",
  "says who leads, and who voted",
  "a dead letter, and dead\n * letters too, as lower-case letters of the alphabet",
  "the lifetime of a node, and its signs of life",
  "the first release frees the lock",
  "the log lives on the disk"
]

const named = (file, text) => findings(file, text).map(({ line, name }) => `${line}: ${name}`)

for (const [name, texts] of Object.entries(phrases)) {
  for (const text of texts) {
    const broken = text.replace(" ", "\n * ")
    assert.deepEqual(named("a.md", `A page.\n\n${text}.\n`), [`3: ${name}`], text)
    assert.deepEqual(named("a.ts", `const door = 1\n/** ${text}. */\n`), [`2: ${name}`], text)
    assert.deepEqual(named("a.ts", `/**\n * ${broken}.\n */\n`).map((one) => one.slice(3)), [name], broken)
    assert.deepEqual(named("a.ts", `const pattern = /["']/\nthrow new Error(\`\${life}: ${text}\`)\n`).length, 1, text)
  }
}
for (const text of good) {
  assert.deepEqual(named("a.md", text), [], text)
  assert.deepEqual(named("a.ts", `/** ${text} */`), [], text)
}
assert.deepEqual(named("a.ts", `const life = doors["letter"] // the state of \`life\`\n`), [])
const example = ["/**", "@example", "```ts", "const lives = door(`a letter`)", "```", "It has a door. */"]
assert.deepEqual(named("a.ts", example.join("\n * ")), ["6: door"])
assert.deepEqual(named("a.md", "The option `--life`:\n\n```ts\nconst door = 1 // a door\n```\n"), [])
console.log(`${Object.keys(phrases).length} rules of wording`)
