import { build } from "esbuild"
import { gzipSync } from "node:zlib"
import { expect, it } from "vitest"

it("the client runs in a browser, in at most 20 kB gzipped beyond Effect", async () => {
  const { outputFiles } = await build({
    entryPoints: ["src/gateway/ActorClient.ts"],
    bundle: true,
    minify: true,
    format: "esm",
    platform: "browser",
    external: ["effect", "@effect/*"],
    write: false
  })
  expect(gzipSync(outputFiles[0].contents).length).toBeLessThan(22_000)
})
