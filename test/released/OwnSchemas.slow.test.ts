/**
 * Synod's own Schemas and codecs keep the descriptions that they had in 0.9.0 on Effect 3, because stores and other nodes have
 * those. `formats/ownSchemas.json` has a digest of each, by file and name, and apart from them the few that Effect 4 has
 * described otherwise. A Schema may move or get another name. Change its entry only if it is never stored, or with a migration.
 */
import { execFileSync } from "node:child_process"
import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** Files of the same name may have Schemas of the same name. Their digests are separated by spaces. */
type Digests = Record<string, Record<string, string>>

const recorded: Record<"effect3" | "effect4", Digests> = JSON.parse(
  readFileSync(pathOf("formats/ownSchemas.json"), "utf8")
)

const digestOf = (description: unknown): string =>
  createHash("sha256").update(JSON.stringify(description)).digest("hex").slice(0, 8)

it("Synod's own Schemas have their recorded descriptions", () => {
  const compiled = pathOf(`../../build/${process.env["SYNOD_COMPILED"] ?? "src"}`)
  const output = execFileSync(process.execPath, [pathOf("formats/ownSchemas.fixture.mjs"), compiled], {
    encoding: "utf8",
    maxBuffer: Infinity
  })
  const found = (JSON.parse(output) as Array<[string, string, unknown]>)
    .map(([file, name, description]) => ({ key: `${file} ${name}`, description, digest: digestOf(description) }))
  const byKey = Map.groupBy(found, ({ key }) => key)

  const changes = Object.entries(recorded.effect3).flatMap(([file, names]) =>
    Object.entries(names).flatMap(([name, digests]) => {
      const named = byKey.get(`${file} ${name}`)
      const has = (wanted?: string) => (named ?? found).some(({ digest }) => digest === wanted)
      if (digests.split(" ").every(has) || has(recorded.effect4[file]?.[name])) return []
      const now = named?.map(({ description, digest }) => `${digest} ${JSON.stringify(description)}`).join(", ")
      return [`${file} ${name}: ${now ?? "is gone"}`]
    })
  )
  expect(changes).toEqual([])
})
