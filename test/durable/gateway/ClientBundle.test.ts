import { build } from "esbuild"
import { gzipSync } from "node:zlib"
import { expect, it } from "vitest"

it("the client runs in a browser, in at most 23 kB gzipped beyond Effect", async () => {
  const { outputFiles } = await build({
    entryPoints: ["src/durable/gateway/ActorClient.ts"],
    bundle: true,
    minify: true,
    format: "esm",
    platform: "browser",
    external: ["effect", "@effect/*"],
    write: false
  })
  expect(gzipSync(outputFiles[0].contents).length).toBeLessThan(23_000)
})

it("a page loads React only with the hooks, which need no other package", async () => {
  const packagesOf = async (entry) => {
    const options = { bundle: true, platform: "browser", packages: "external", metafile: true, write: false }
    const { metafile } = await build({ entryPoints: [entry], format: "esm", ...options })
    return Object.values(metafile.outputs)[0].imports.map(({ path }) => path)
  }
  expect(await packagesOf("src/durable/gateway/ActorClient.ts")).not.toContain("react")
  expect(await packagesOf("src/declare.ts")).not.toContain("react")
  expect(await packagesOf("src/react.ts")).toEqual(["react"])
})
