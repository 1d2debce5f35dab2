FROM node:26-slim AS build
WORKDIR /build
COPY package*.json synod.tgz ./
RUN npm install --ignore-scripts --no-audit
COPY . .
RUN npm run build
# Only the native packages stay. All others are in the bundle.
RUN npm prune --omit=dev --ignore-scripts --no-audit

FROM node:26-slim
WORKDIR /app
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/dist dist
# A new volume at /app/data gets the owner of this folder.
RUN mkdir data
RUN chown node data
USER node
ENV HOST=0.0.0.0
ENV SYNOD_DATA=/app/data
# Without npm or a shell in between, the server itself receives SIGTERM.
CMD ["node", "dist/server.mjs"]
