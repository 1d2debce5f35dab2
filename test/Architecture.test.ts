/** A reader who knows the name of a feature finds its files on docs/internals/architecture.md. */
import { describe, expect, it } from "@effect/vitest"
import { existsSync, readdirSync, readFileSync } from "node:fs"

const source = (path: string) => new URL(path.startsWith("test/") ? `../${path}` : `../src/${path}`, import.meta.url)
const page = readFileSync(new URL("../docs/internals/architecture.md", import.meta.url), "utf8")
const named = [...page.matchAll(/`(?!(?:synod|dist|effect|house)\/)([\w/-]+)`/g)].map(([, path]) => path!)

const foldersIn = (parent: string) =>
  readdirSync(source(parent), { withFileTypes: true }).filter((entry) => entry.isDirectory())
    .map(({ name }) => `${parent}${name}`)

describe("the page on the architecture", () => {
  it("names only paths that exist", () => {
    const paths = named.filter((path) => path.includes("/"))
    expect(paths.length).toBeGreaterThan(0)
    expect(paths.filter((path) => !existsSync(source(path)) && !existsSync(source(`${path}.ts`)))).toEqual([])
  })

  it.each([
    "",
    "services/",
    "services/consensus/internal/",
    "services/consensus/internal/replica/",
    "durable/",
    "network/internal/",
    "network/codec/",
    "server/",
    "cli/internal/",
    "lab/checker/internal/"
  ])("names every folder in src/%s", (parent) => {
    expect(foldersIn(parent).filter((folder) => !named.includes(folder))).toEqual([])
  })
})
