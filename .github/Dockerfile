# workflows/publish.yml builds this image from the released binaries. Run it with:
#
#   docker run --rm -p 127.0.0.1:9092:9092 -p 127.0.0.1:9080:9080 IMAGE
FROM debian:stable-slim
ARG TARGETARCH
ADD shore-linux-${TARGETARCH}.tar.gz /usr/local/bin/
USER 1000:1000
# The token of the page is kept in the home directory.
ENV HOME=/tmp
EXPOSE 9092 9080
ENTRYPOINT ["shore"]
CMD ["serve", "--listen", "0.0.0.0", "--advertise", "localhost:9092", "--ui", "--http-listen", "0.0.0.0"]
